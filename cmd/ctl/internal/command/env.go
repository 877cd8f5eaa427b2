// Package command is the environment in which ctl's commands run: the global flags, the connection to the managers, finding
// objects by name, and printing.
//
// main creates one Env and passes it to all constructors. Nothing changes it but the parsing of the flags.
//
//	cmd := &cobra.Command{
//		Use: "status",
//		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
//			r, err := c.Cluster().Status(ctx, &holdfast.StatusRequest{})
//			…
//		}),
//	}
package command

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	gogo "github.com/gogo/protobuf/proto"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/cli"
	"holdfast/internal/cli/duration"
	"holdfast/internal/wire"
	"holdfast/internal/wire/descriptors"
)

const (
	defaultTimeout = 30 * time.Second
)

// Env is the environment of a command: its streams, variables, clock and the values of the global flags.
type Env struct {
	Streams cli.Streams
	Environ []string // KEY=VALUE
	Clock   func() time.Time
	// Dial replaces the way to connect to a manager, as client.Options.Dial does. It is nil outside of tests.
	Dial func(ctx context.Context, endpoint string) (net.Conn, error)

	sockets      string
	addrs        string
	certificate  string // path of a file
	readFrom     string // the file that the certificate was read from, or empty
	context      string
	timeout      time.Duration
	timeoutGiven func() bool
	message      string
	output       cli.Output
	template     string // --format
	noTrunc      bool
	unsorted     bool // the user has chosen the order of a list
	quiet        bool
	local        bool
	debug        bool
	answered     []string // the names of the questions that --yes answers
}

// AddFlags adds the global flags.
func (e *Env) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&e.sockets, "socket", "", "connect to managers at `unix://PATH[,...]` (default: $"+socketVariable+
		", else the socket of \"managerd dev\", else "+DefaultSocket+")")
	fs.StringVar(&e.addrs, "addr", "",
		"connect to managers at `HOST[:PORT][,...]`, with --cert, instead of a socket (default: $"+addrVariable+"; the default port is 2377)")
	fs.StringVar(&e.certificate, "cert", "",
		"`FILE` with your certificate, from \"ctl cluster client-cert\" (default: $"+certificateVariable+", which can also hold the PEM text)")
	fs.StringVar(&e.context, "context", "",
		"`NAME` of the context to use; see \"ctl context\" (default: $"+contextVariable+", else the current context)")
	duration.Var(fs, &e.timeout, "timeout", defaultTimeout, "give up after this time; 0 for no limit")
	e.timeoutGiven = func() bool { return fs.Changed("timeout") }
	fs.StringVarP(&e.message, "message", "m", "", "record `TEXT` in the history, such as the reason for the change")
	fs.VarP(&e.output, "output", "o", "print as table, wide, json, yaml, name or go-template=TEMPLATE")
	fs.BoolVarP(&e.quiet, "quiet", "q", false, "only print IDs")
	fs.BoolVarP(&e.debug, "debug", "D", false, "print the request ID of each write, to find it in the managers' logs")
}

// WithLocal adds --local to a command that only reads, and returns the command.
func (e *Env) WithLocal(cmd *cobra.Command) *cobra.Command { return e.WithLocalAs(cmd, "local") }

// localFlag is the annotation of a command that has the name of its flag --local.
const localFlag = "local-flag"

// WithLocalAs is WithLocal with another name for the flag.
func (e *Env) WithLocalAs(cmd *cobra.Command, name string) *cobra.Command {
	cmd.Flags().BoolVar(&e.local, name, false, "read from any manager, even without a leader; the result may be stale")
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[localFlag] = name
	return cmd
}

// Lookup returns an environment variable, and whether it is set.
func (e *Env) Lookup(name string) (string, bool) {
	for i := len(e.Environ) - 1; i >= 0; i-- { // the last one wins
		if key, value, ok := strings.Cut(e.Environ[i], "="); ok && key == name {
			return value, true
		}
	}
	return "", false
}

// Local reports whether --local was given.
func (e *Env) Local() bool { return e.local }

// Quiet reports whether -q was given.
func (e *Env) Quiet() bool { return e.quiet }

// Printer returns the printer that the flags ask for.
func (e *Env) Printer() cli.Printer {
	p := cli.Printer{
		Out: e.Streams.Out, Format: e.output.Format, Style: e.output.Style, Encode: encoder(), Colours: e.Streams.Colours(e.Lookup),
		Width: e.Streams.TerminalWidth(), Whole: e.noTrunc, Unsorted: e.unsorted,
	}
	if e.Clock != nil {
		p.Now = e.Clock()
	}
	if e.quiet {
		p.Format = cli.ID
	}
	return p
}

// Buffered returns a copy of the environment that prints to a buffer. It leaves out YAML and templates, which Printer.Line applies when
// the buffer is printed.
func (e *Env) Buffered(out io.Writer) *Env {
	env := *e
	env.Streams.Out = out
	env.output.YAML, env.output.Template = false, nil
	return &env
}

// KeepOrder makes tables keep the order of their lists, even on a terminal.
func (e *Env) KeepOrder() { e.unsorted = true }

// HumanOutput reports whether the output is for people, and not JSON or a plain list of names or IDs.
func (e *Env) HumanOutput() bool {
	return !e.quiet && e.output.Format != cli.Name && e.output.Format != cli.JSON
}

// Printf prints a line to standard output.
func (e *Env) Printf(format string, args ...any) error {
	_, err := fmt.Fprintf(e.Streams.Out, format+"\n", args...)
	return err
}

// Notef prints a message for the user to standard error.
func (e *Env) Notef(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if cli.IsTerminal(e.Streams.Err) && !cli.IsQuoted(text) {
		text = cli.ForPeople(text, e.Clock())
	}

	// There is nowhere to report that stderr cannot be written.
	fmt.Fprintf(e.Streams.Err, "%s\n", cli.Clean(text)) //nolint:errcheck // see above
}

// TimeInNote returns a time as the reader of Notef needs it.
func (e *Env) TimeInNote(at time.Time) string {
	if cli.IsTerminal(e.Streams.Err) {
		return cli.ShortTime(at, e.Clock())
	}
	return at.UTC().Format(time.RFC3339)
}

// Func is the body of a command.
type Func func(ctx context.Context, c *client.Client, args []string) error

// Run returns a cobra RunE that calls do with a client of the cluster. Its context ends after --timeout.
func (e *Env) Run(do Func) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error { return e.run(cmd, e.timeout, do, nil, args) }
}

// RunThen is Run for a command with a second part, which --timeout does not end. That part also runs if do has failed, since do may have
// done some of its work.
func (e *Env) RunThen(do, then Func) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error { return e.run(cmd, e.timeout, do, then, args) }
}

// Timeout returns the value of --timeout, or 0 for no limit.
func (e *Env) Timeout() time.Duration { return e.timeout }

// RunLong is Run for a command that runs until it is interrupted: the default of --timeout does not apply.
func (e *Env) RunLong(do Func) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		timeout := e.timeout
		if !e.timeoutGiven() {
			timeout = 0
		}
		return e.run(cmd, timeout, do, nil, args)
	}
}

// RunDiff is Run for a command that compares, which has exit codes of its own.
func (e *Env) RunDiff(do Func) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return cli.Compared(e.run(cmd, e.timeout, do, nil, args))
	}
}

// unlimitedKey is the key of a command's context without --timeout, in its context with that.
type unlimitedKey struct{}

func (e *Env) run(cmd *cobra.Command, timeout time.Duration, do, then Func, args []string) (err error) {
	if err := e.check(); err != nil {
		return err
	}
	e.WarnOfIgnoredOutput(cmd)
	if e.local && cmd.Flags().Changed("revision") {
		return cli.Usagef("--%s and --revision cannot be used together", cmd.Annotations[localFlag])
	}
	endpoints, certificate, err := e.target()
	if err != nil {
		return err
	}
	unlimited := cmd.Context()
	if e.message != "" {
		unlimited = client.WithMessage(unlimited, e.message)
	}
	if e.local {
		unlimited = client.ReadLocal(unlimited)
	}
	ctx := context.WithValue(unlimited, unlimitedKey{}, unlimited)
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	if err := checkSocketAccess(ctx, endpoints); err != nil {
		return err
	}
	c, err := client.New(client.Options{
		Endpoints: endpoints, Certificate: certificate, CertificateFile: e.readFrom,
		Dial: e.Dial, OnWait: e.onWait(cmd), OnWrite: e.onWrite, OnStale: e.onStale(),
	})
	if err != nil {
		return setupError(err)
	}
	err = do(ctx, c, args)
	suggest(ctx, c, err)
	if then != nil {
		err = both(err, then(unlimited, c, args))
	}
	if closeErr := c.Close(); err == nil {
		err = closeErr
	}
	return err
}

// both returns the errors of the two parts of a command.
func both(first, second error) error {
	switch {
	case first == nil:
		return second
	case second == nil:
		return first
	}
	return cli.Errors{first, second}
}

// onWait returns a function that explains to the user, once, why the command is waiting and what can be done.
func (e *Env) onWait(cmd *cobra.Command) func(error) {
	var once sync.Once
	return func(err error) {
		once.Do(func() {
			text := "still trying" // not for how long: the client gives up before the timeout if it reaches no manager
			canReadLocally := cmd.Annotations[localFlag] != "" && !e.local
			switch {
			case strings.HasPrefix(err.Error(), wire.NoConnection): // --local would fail in the same way
				text += "; start managerd, or choose another manager with --socket, --addr or --context"
			case canReadLocally:
				text += "; to read one manager's state without a leader, use --" + cmd.Annotations[localFlag]
			}
			e.Notef("%v", err)
			e.Notef("%s", text)
		})
	}
}

// onStale returns a function that warns, once, that the result of --local may be stale. Without that flag it returns nil: commands also
// make local reads of their own, which are not their result.
func (e *Env) onStale() func() {
	if !e.local {
		return nil
	}
	return sync.OnceFunc(func() {
		e.Notef("warning: the manager that answered has no leader, or is behind it, so the result may be stale")
	})
}

// onWrite prints the request ID of a write for --debug, in the form that the managers' logs have.
func (e *Env) onWrite(requestID, method, endpoint string) {
	if e.debug {
		e.Notef("debug: request=%s method=%s manager=%s", requestID, strings.TrimPrefix(method, "/"), endpoint)
	}
}

// RunOffline returns a cobra RunE for a command that needs no cluster.
func (e *Env) RunOffline(do func(args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := e.check(); err != nil {
			return err
		}
		e.WarnOfIgnoredOutput(cmd)
		return do(args)
	}
}

// check validates the global flags.
func (e *Env) check() error {
	switch {
	case e.template != "" && e.output.Format != "":
		return cli.Usagef("--format and -o cannot be used together")
	case e.quiet && e.output.Format != "":
		return cli.Usagef("-q and -o cannot be used together")
	case e.sockets != "" && e.addrs != "":
		return cli.Usagef("--socket and --addr cannot be used together")
	case e.context != "" && e.sockets+e.addrs != "":
		return cli.Usagef("--context cannot be used together with --socket or --addr")
	case e.timeout < 0:
		return cli.Usagef("--timeout %v is negative", e.timeout)
	}
	if !utf8.ValidString(e.message) {
		return cli.Usagef("--message: %q is not UTF-8", e.message)
	}
	return nil
}

// encoder returns a function that encodes a protobuf message, or any other value, as JSON. It loads the descriptors
// when the first message is encoded.
func encoder() func(any) ([]byte, error) {
	converter := sync.OnceValues(func() (descriptors.JSON, error) {
		files, err := descriptors.New()
		return descriptors.NewJSON(files), err
	})
	return func(v any) ([]byte, error) {
		message, ok := v.(gogo.Message)
		if !ok {
			return json.Marshal(v)
		}
		c, err := converter()
		if err != nil {
			return nil, err
		}
		if r, isResource := v.(*api.Resource); isResource {
			return encodeResource(r, func(rest *api.Resource) ([]byte, error) { return c.Marshal(rest) })
		}
		return c.Marshal(message)
	}
}
