// Command managerd runs a manager of a Holdfast cluster. It also creates clusters.
//
//	managerd dev                    try Holdfast on this machine
//	managerd init --state-dir DIR   create a cluster
//	managerd join HOST:PORT         join a cluster
//	managerd --state-dir DIR        run a manager
//	managerd restore FILE           restore a cluster from a backup
//	managerd force-new-cluster      go on with one manager, after a majority was lost
//	managerd reinstate              let a manager start again that a restore has displaced
//	managerd verify                 check the state of a stopped manager
//	managerd migrate OLD NEW        convert a state directory in log format 1
//	managerd follow HOST:PORT       show the history of a Docker swarm
//	managerd inspect-swarm DIR      show a Docker swarm from a manager's disk
//	managerd export-swarm FILE DIR  start a Docker swarm again from a backup
//	managerd version                show the version
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// Exit codes.
const (
	exitDone  = 0
	exitError = 1
	exitUsage = 2
)

// program is the state of one run of managerd.
type program struct {
	stdout, stderr io.Writer
	started        bool // the command line is valid, so later errors are not usage errors
}

func (p *program) rootCommand() *cobra.Command {
	root := p.serveCommand("managerd")
	root.SilenceErrors, root.SilenceUsage = true, true
	root.Args = suggestions().NoUnknownCommand
	root.SetFlagErrorFunc(suggestions().FlagError)
	root.CompletionOptions.HiddenDefaultCmd = true // packages install its output
	root.Version = versionText()
	root.PersistentPreRunE = fromEnvironment
	root.AddCommand(p.initCommand(), p.joinCommand(), p.serveCommand("run"), p.devCommand(), p.followCommand(), p.inspectCommand(),
		p.exportCommand(), p.restoreCommand(), p.forceCommand(), p.reinstateCommand(), p.verifyCommand(), p.migrateCommand(),
		p.takeOverCommand(), p.handBackCommand(), p.versionCommand())
	commandline.SetHelp(root, layout())
	return root
}

// run runs a command and returns its exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	p := &program{stdout: stdout, stderr: stderr}
	root := p.rootCommand()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitDone
	}
	fmt.Fprintf(stderr, "error: %s\n", strings.ReplaceAll(err.Error(), "\n", "; ")) //nolint:errcheck // there is no other place to report it
	hint := errkind.Hint(err)
	if usage, ok := errors.AsType[*cli.UsageError](err); ok {
		hint = usage.Hint
	}
	if hint != "" {
		fmt.Fprintf(stderr, "hint: %s\n", hint) //nolint:errcheck // there is no other place to report it
	}
	if !p.started {
		return exitUsage
	}
	return exitError
}

// printf prints to stdout. It ignores errors, because a manager must not stop when nobody reads its output.
func (p *program) printf(format string, args ...any) {
	fmt.Fprintf(p.stdout, format, args...) //nolint:errcheck // see above
}

// fromEnvironment sets flags that are not on the command line from MANAGERD_… variables.
func fromEnvironment(cmd *cobra.Command, _ []string) (err error) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		name := "MANAGERD_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		value, ok := os.LookupEnv(name)
		if !ok || f.Changed || err != nil {
			return
		}
		if setErr := cmd.Flags().Set(f.Name, value); setErr != nil {
			err = errkind.Field(name, "%v", cli.ExplainFlagError(setErr))
		}
	})
	return err
}
