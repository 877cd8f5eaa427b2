// Package cli has what all commands of ctl share: printing objects, fitting tables to a terminal, reporting errors, and the exit codes.
//
//	p := cli.Printer{Out: os.Stdout, Format: cli.Table, Encode: json.Marshal}
//	err := cli.PrintList(p, view, services)
//	cli.Report(os.Stderr, err)
//	os.Exit(cli.ExitCode(err))
//
// It keeps no state and never ends the process itself.
package cli
