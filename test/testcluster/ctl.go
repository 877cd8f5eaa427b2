package testcluster

import (
	"bytes"
	"context"
	"errors"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"holdfast/api"
	"holdfast/client"
)

// Result is the exit code and the output of a command.
type Result struct {
	Code     int
	Out, Err string
}

// Ctl runs ctl against the running members.
func (c *Cluster) Ctl(args ...string) Result {
	c.t.Helper()
	return c.CtlInput("", args...)
}

// CtlInput is like Ctl, with stdin as the standard input.
func (c *Cluster) CtlInput(stdin string, args ...string) Result {
	c.t.Helper()
	var sockets []string
	for _, m := range c.Running() {
		sockets = append(sockets, m.Endpoint())
	}
	return runCtl(c.t, stdin, append([]string{"--socket", strings.Join(sockets, ",")}, args...)...)
}

// Ctl runs ctl without naming a manager, so that it finds one by itself.
func Ctl(t testing.TB, args ...string) Result {
	t.Helper()
	return runCtl(t, "", args...)
}

func runCtl(t testing.TB, stdin string, args ...string) Result {
	t.Helper()
	return run(t, stdin, program(t, "ctl"), args...)
}

func run(t testing.TB, stdin, name string, args ...string) Result {
	t.Helper()
	ctx := Context(t, Timeout)
	cmd := command(ctx, name, args...)
	var out, errOut bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errOut
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && (!errors.As(err, &exit) || ctx.Err() != nil) {
		t.Fatalf("%s %s: %v; it had printed:\n%s%s", name, strings.Join(args, " "), errors.Join(err, ctx.Err()), &out, &errOut)
	}
	return Result{Code: cmd.ProcessState.ExitCode(), Out: out.String(), Err: errOut.String()}
}

// CtlCommand returns a command that runs ctl with the sockets of all members, whether they are running or not. Any goroutine may run it.
func (c *Cluster) CtlCommand(ctx context.Context, args ...string) *exec.Cmd {
	c.t.Helper()
	var sockets []string
	for _, m := range c.Members {
		sockets = append(sockets, m.Endpoint())
	}
	return command(ctx, program(c.t, "ctl"), append([]string{"--socket", strings.Join(sockets, ",")}, args...)...)
}

func command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = environment()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// Configure changes the cluster's spec.
func (c *Cluster) Configure(change func(*api.ClusterSpec)) {
	c.t.Helper()
	cl := c.Client(c.Running()...)
	Wait(c.t, "an update of the cluster's spec", func(ctx context.Context) error {
		all, err := client.Collect(cl.Clusters(ctx, nil))
		if err != nil {
			return err
		}
		if len(all) != 1 {
			return errors.New("want exactly one cluster object")
		}
		spec := all[0].Spec
		change(&spec)
		_, err = cl.Control().UpdateCluster(ctx, &api.UpdateClusterRequest{
			ClusterID: all[0].ID, ClusterVersion: &all[0].Meta.Version, Spec: &spec,
		})
		return err
	})
}

// Managerd runs a command of managerd that ends by itself, with stdin as its standard input.
func Managerd(t testing.TB, stdin string, args ...string) Result {
	t.Helper()
	return run(t, stdin, program(t, "managerd"), args...)
}
