package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/duration"
)

// defaultTTL is short, because a lost certificate can be used until somebody notices.
const defaultTTL = 24 * time.Hour

func newClientCert(env *command.Env) *cobra.Command {
	var file, dockerDir string
	var readOnly bool
	var ttl time.Duration
	var limits scopeFlags
	cmd := &cobra.Command{
		Use:   "client-cert [flags] NAME",
		Short: "Create a client certificate for a person, a program or a CI job",
		Long: `Create a client certificate with which a user can run ctl, or a program can connect, from another machine. Without
--read-only or a scope, the certificate grants the same access as a manager's control socket, until it expires or is
revoked. The history records the user's changes under NAME.

` + scopeHelp + `

If you connect with a client certificate yourself, the new certificate expires no later than yours. Revoking your
certificate also revokes the new one.

The file also contains the private key, so treat it like a password.

To renew the certificate of a long-running ctl, replace the file that --cert or CTL_CERT names. A context has its own
copy, which is read only once. An open exec or cp ends with the old certificate.

The cluster lists about 2,000 certificates at a time. Each stays in the list until it expires or the CA is replaced.
If the name looks like a command, such as ls, revoke or list, put -- before it.`,
		Example: `  ctl cluster client-cert jane
  ctl --addr 10.0.0.1:2377 --cert jane.pem service ls
  ctl cluster client-cert --stack shop --max-replicas 20 --ttl 30d ci
  ctl cluster client-cert --write-kind job --read-kind queue --write-kind leader/scheduler worker`,
		Args: cobra.MatchAll(usage.ExactArgs(1), refuseVerb),
	}
	cmd.AddCommand(newClientCertLs(env), newClientCertRevoke(env))
	cmd.Flags().StringVar(&file, "file", "", "`FILE` to write, which must not exist (default: NAME.pem)")
	cmd.Flags().StringVar(&dockerDir, "docker-dir", "",
		"write ca.pem, cert.pem and key.pem for the docker CLI to the directory `DIR`, instead of a single file")
	duration.Var(cmd.Flags(), &ttl, "ttl", defaultTTL, "how long the certificate is valid")
	cmd.Flags().BoolVar(&readOnly, "read-only", false,
		"grant read-only access, which excludes the values of variables, config data, logs and join tokens")
	limits.addFlags(cmd.Flags())
	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		if file != "" && dockerDir != "" {
			return cli.Usagef("--file and --docker-dir cannot be used together")
		}
		if file == "" {
			file = args[0] + ".pem"
		}
		s, err := limits.scope(readOnly)
		if err != nil {
			return err
		}

		return runClientCert(ctx, env, c, &holdfast.IssueCertificateRequest{
			Name: args[0], TTL: types.DurationProto(ttl), ReadOnly: readOnly,
		}, s, file, dockerDir)
	})
	return cmd
}

// refuseVerb fails if the name is a verb that other commands have. Such a mistake would issue an admin's certificate.
func refuseVerb(cmd *cobra.Command, args []string) error {
	verbs := []string{
		"add", "create", "del", "delete", "describe", "edit", "export", "generate", "get", "help", "history", "info", "inspect", "issue", "list",
		"ls", "new", "ps", "remove", "renew", "revoke", "rm", "rotate", "show", "status", "update", "view",
	}
	if isMeantAsName := cmd.ArgsLenAtDash() == 0; isMeantAsName || !slices.Contains(verbs, strings.ToLower(args[0])) {
		return nil
	}
	return &cli.UsageError{
		Msg:  "unknown command " + args[0] + "; the only subcommands are ls and revoke",
		Hint: "to issue a certificate for a user with this name: ctl cluster client-cert -- " + args[0],
	}
}

func runClientCert(
	ctx context.Context, env *command.Env, c *client.Client, r *holdfast.IssueCertificateRequest, s *api.ClientScope, file, dockerDir string,
) error {
	if err := checkOutput(file, dockerDir); err != nil {
		return err
	}
	key, request, err := ca.NewRequest()
	if err != nil {
		return err
	}
	r.CSR = request
	resp, err := issue(ctx, c, r, s)
	if err != nil {
		return err
	}
	b := ca.Bundle{Chain: resp.Certificate, Key: key, Roots: resp.Roots}
	env.Donef("Issued a certificate for %s, with %s.", r.Name, rightsOf(r, s))
	noteExpiry(env, b, r.TTL)
	if dockerDir != "" {
		return writeForDocker(env, dockerDir, b)
	}
	if err := writeNew("--file", file, b.Encode()); err != nil {
		return err
	}
	if env.HumanOutput() {
		return env.Printf("Wrote %s. To use it, pass its path with --cert or in $CTL_CERT.", file)
	}
	return env.Printf("%s", file)
}

func rightsOf(r *holdfast.IssueCertificateRequest, s *api.ClientScope) string {
	switch {
	case s != nil:
		return "only the rights of its scope"
	case r.ReadOnly:
		return "read-only access"
	}
	return "admin access"
}

// issue asks for a certificate with a scope, or without one if s is nil.
func issue(
	ctx context.Context, c *client.Client, r *holdfast.IssueCertificateRequest, s *api.ClientScope,
) (*holdfast.IssueCertificateResponse, error) {
	if s == nil {
		return c.Cluster().IssueCertificate(ctx, r)
	}
	return c.Scopes().IssueScopedCertificate(ctx, &holdfast.IssueScopedCertificateRequest{Name: r.Name, CSR: r.CSR, TTL: r.TTL, Scope: s})
}

// noteExpiry says when a certificate expires, and why if that is sooner than was asked for.
func noteExpiry(env *command.Env, b ca.Bundle, ttl *types.Duration) {
	const rounding = 2 * time.Second // certificates have whole seconds
	issued, err := ca.Describe(b.Chain)
	if err != nil {
		return
	}
	switch until := env.TimeInNote(issued.Valid.Until); {
	case issued.Valid.Until.Sub(issued.IssuedAt()) < time.Duration(ttl.Seconds)*time.Second-rounding:
		env.Notef("the certificate expires at %s, earlier than --ttl requests, because it cannot outlive the certificate that issued it", until)
	case env.HumanOutput():
		env.Notef("the certificate expires at %s; for another lifetime, use --ttl", until)
	}
}

// checkOutput fails if the files cannot be created, so that the cluster does not issue a certificate that nobody receives.
func checkOutput(file, dockerDir string) error {
	try := func(flag, path string) error {
		if err := writeNew(flag, path, nil); err != nil {
			return err
		}
		return os.Remove(path)
	}
	if dockerDir == "" {
		return try("--file", file)
	}
	if err := os.MkdirAll(dockerDir, 0o700); err != nil {
		return errkind.Field("--docker-dir", "cannot create the directory: %v", err)
	}
	for _, f := range dockerFiles(ca.Bundle{}) {
		if err := try("--docker-dir", filepath.Join(dockerDir, f.name)); err != nil {
			return err
		}
	}
	return nil
}

type dockerFile struct {
	name string
	data []byte
}

// dockerFiles returns a certificate as the three files that docker reads.
func dockerFiles(b ca.Bundle) []dockerFile {
	return []dockerFile{{"key.pem", b.Key}, {"cert.pem", b.Chain}, {"ca.pem", b.Roots}}
}

// writeForDocker writes the files for docker to a directory that exists.
func writeForDocker(env *command.Env, dir string, b ca.Bundle) error {
	for _, f := range dockerFiles(b) {
		if err := writeNew("--docker-dir", filepath.Join(dir, f.name), f.data); err != nil {
			return err
		}
	}
	if env.HumanOutput() {
		return env.Printf("Wrote %s. Use it with: export DOCKER_CERT_PATH=%s DOCKER_TLS_VERIFY=1 DOCKER_HOST=tcp://MANAGER:PORT",
			dir, display.ShellWord(dir))
	}
	return env.Printf("%s", dir)
}

// writeNew writes a file that only this user can read. It replaces none.
func writeNew(flag, path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if errors.Is(err, os.ErrExist) {
		return cli.Usagef("%s: cannot create the file: %v; remove it first, or choose another path with %s", flag, err, flag)
	}
	if err != nil {
		return cli.Usagef("%s: cannot create the file: %v", flag, err)
	}
	_, err = f.Write(data)
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return errkind.Field(flag, "cannot write the file: %v", err)
	}
	return nil
}
