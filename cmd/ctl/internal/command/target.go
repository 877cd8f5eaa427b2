package command

import (
	"net"
	"strings"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/command/contexts"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/host/settings"
	"holdfast/internal/host/textfile"
)

// DefaultSocket is the socket of the machine's manager, which ctl uses by default.
const DefaultSocket = "unix:///var/run/holdfast/control.sock"

// Environment variables that say which cluster to call.
const (
	socketVariable      = "CTL_SOCKET"
	addrVariable        = "CTL_ADDR"
	certificateVariable = "CTL_CERT"
	contextVariable     = "CTL_CONTEXT"
)

// target returns the managers to connect to, and the certificate that remote ones need. Flags come before the
// environment, then the current context, and then this machine's own manager.
func (e *Env) target() (endpoints []string, certificate []byte, err error) {
	if e.addrs != "" {
		return e.Remote()
	}
	sockets, from := e.sockets, "--socket"
	if sockets == "" && e.context == "" {
		if err := e.checkContextVariable(); err != nil {
			return nil, nil, err
		}
		sockets, _ = e.Lookup(socketVariable)
		from = socketVariable
		switch addrs, _ := e.Lookup(addrVariable); {
		case addrs != "" && sockets != "":
			return nil, nil, cli.Usagef("%s and %s are both set; unset one, or pass --socket or --addr", socketVariable, addrVariable)
		case addrs != "":
			return e.Remote()
		}
	}
	if sockets == "" {
		c, err := e.currentContext()
		if err != nil || len(c.Addrs) > 0 {
			return c.Addrs, []byte(c.Certificate), err
		}
		return e.defaultSockets(), nil, nil
	}
	all := strings.Split(sockets, ",")
	for _, s := range all {
		if !strings.HasPrefix(s, "unix://") {
			return nil, nil, cli.Usagef("%s %s: must be unix://PATH", from, s)
		}
	}
	return all, nil, nil
}

// Certificate returns the user's certificate file, or nil if the managers are called at their sockets.
func (e *Env) Certificate() ([]byte, error) {
	_, certificate, err := e.target()
	return certificate, err
}

// TargetFlags returns the flags that were given to choose the cluster.
func (e *Env) TargetFlags() (args []string) {
	for _, flag := range [][2]string{{"--context", e.context}, {"--socket", e.sockets}, {"--addr", e.addrs}, {"--cert", e.certificate}} {
		if flag[1] != "" {
			args = append(args, flag[:]...)
		}
	}
	return args
}

// Remote returns what --addr and --cert say, or else their variables, and checks that it can be used.
func (e *Env) Remote() (addrs []string, certificate []byte, err error) {
	list, from := e.addrs, "--addr"
	if list == "" {
		list, _ = e.Lookup(addrVariable)
		from = addrVariable
	}
	if list == "" {
		return nil, nil, cli.Usagef("--addr is required")
	}
	if certificate, err = e.givenCertificate(); err != nil {
		return nil, nil, err
	}
	for a := range strings.SplitSeq(list, ",") {
		if strings.Contains(a, "://") {
			return nil, nil, cli.Usagef("%s %s: must be HOST[:PORT]", from, a)
		}
		addrs = append(addrs, withPort(a))
	}
	c, err := client.New(client.Options{Endpoints: addrs, Certificate: certificate})
	if err != nil {
		return nil, nil, setupError(err)
	}
	return addrs, certificate, c.Close()
}

// setupError returns the error for options that client.New has refused. An expired certificate is no mistake in the command line: it is
// refused like a revoked one.
func setupError(err error) error {
	if errkind.Is(err, errkind.NotAllowed) {
		return err
	}
	return &cli.UsageError{Msg: err.Error(), Hint: errkind.Hint(err)}
}

// withPort gives the managers' default port to an address that has none.
func withPort(addr string) string {
	if _, _, err := net.SplitHostPort(addr); err == nil || addr == "" {
		return addr
	}
	return net.JoinHostPort(strings.Trim(addr, "[]"), hostaddr.DefaultPort)
}

// givenCertificate returns the certificate of --cert or its variable, or nil. The variable may also hold the PEM text itself, because CI
// systems keep secrets in variables. The flag may not, because other users of the machine can read a command line.
func (e *Env) givenCertificate() ([]byte, error) {
	given, from := e.certificate, "--cert"
	if given == "" {
		given, _ = e.Lookup(certificateVariable)
		from = certificateVariable
	}
	var text string
	var err error
	switch isPEM := strings.Contains(given, "-----BEGIN "); {
	case given == "":
		return nil, nil
	case isPEM && from == certificateVariable:
		text, err = textfile.Decode([]byte(given))
	case isPEM:
		return nil, &cli.UsageError{Msg: "--cert: must be the name of a file", Hint: "to pass the text itself, put it in " + certificateVariable}
	default:
		text, err = textfile.Read(given)
		e.readFrom = given
	}
	if err != nil {
		return nil, cli.Usagef("%s: cannot read the certificate: %v", from, textfile.Unnamed(err))
	}
	return []byte(text), nil
}

// Contexts returns where the user's contexts are stored.
func (e *Env) Contexts() contexts.Folder { return contexts.Of(e.Lookup) }

// ContextName returns the name of the context that commands use, or "" if a socket or an address was given instead.
func (e *Env) ContextName() (string, error) {
	socket, _ := e.Lookup(socketVariable)
	addrs, _ := e.Lookup(addrVariable)
	name, _ := e.Lookup(contextVariable)
	switch {
	case e.context != "":
		return e.context, nil
	case e.addrs+e.sockets+socket+addrs != "":
		return "", nil
	case name != "":
		return name, nil
	}
	return e.Contexts().Current()
}

// currentContext returns the context to use, which has no addresses for this machine's cluster.
func (e *Env) currentContext() (contexts.Context, error) {
	name, err := e.ContextName()
	if err != nil {
		return contexts.Context{}, err
	}
	return e.Contexts().Find(name)
}

// defaultSockets returns the sockets of the user's own `managerd dev` if there is one, else that of the machine's manager.
func (e *Env) defaultSockets() []string {
	own := settings.DevSockets(func(name string) string {
		value, _ := e.Lookup(name)
		return value
	})
	if len(own) > 0 {
		return own
	}
	return []string{DefaultSocket}
}
