package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/model/kinds"
)

// snapshot is a backup, as -o json prints it.
type snapshot struct {
	File      string         `json:"file"`
	SizeBytes int64          `json:"sizeBytes,string"`
	ClusterID string         `json:"clusterId"`
	Revision  uint64         `json:"revision,string"`
	At        time.Time      `json:"at"`
	Version   string         `json:"version"` // of the manager that sent it
	Follows   string         `json:"follows"` // ID of a Docker swarm, or ""
	Members   int            `json:"members"`
	Addrs     []string       `json:"addrs"`   // of the members
	Objects   map[string]int `json:"objects"` // by kind
	Revisions int            `json:"revisions"`
	Versions  int            `json:"versions"`
	Requests  int            `json:"requests"`
}

func newSnapshotInspect(env *command.Env) *cobra.Command {
	keys := backupfile.Keys{}
	cmd := &cobra.Command{
		Use:     "inspect [flags] FILE",
		Short:   "Verify a backup and show its contents",
		Example: "  ctl cluster snapshot inspect --identity-file key.txt prod.backup",
		Args:    usage.ExactArgs(1),
		RunE: env.RunOffline(func(args []string) error {
			if env.Streams.InIsTerminal() {
				keys.Ask = func() (string, error) { return env.Streams.ReadSecret("Passphrase of the backup: ") }
			}
			return runSnapshotInspect(env, args[0], keys)
		}),
	}
	cmd.Flags().StringVar(&keys.IdentityFile, "identity-file", "", "`FILE` with the private key of one of the backup's recipients")
	cmd.Flags().StringVar(&keys.PassphraseFile, "passphrase-file", "", "`FILE` with the backup's passphrase (default: prompt for it)")
	return cmd
}

func runSnapshotInspect(env *command.Env, file string, keys backupfile.Keys) (err error) {
	with, err := keys.Identities()
	if err != nil {
		return usageError(err)
	}
	f, err := backupfile.Open(file, with...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	contents, err := f.ReadAll(nil)
	if err != nil {
		return err
	}
	return printSnapshot(env, file, f.Size, f.Header, contents)
}

func printSnapshot(env *command.Env, file string, size int64, h holdfast.BackupHeader, c *backupfile.Contents) error {
	at, err := types.TimestampFromProto(h.At)
	if err != nil {
		return fmt.Errorf("the backup has an invalid timestamp: %w", err)
	}
	s := snapshot{
		File: file, SizeBytes: size, ClusterID: h.ClusterID, Revision: h.Revision, At: at, Version: h.Version, Follows: c.Follows,
		Members: c.Members, Objects: map[string]int{}, Revisions: c.Revisions, Versions: c.Versions, Requests: c.Requests,
		Addrs: append([]string{}, c.Addrs...),
	}
	for kind, n := range c.Objects {
		s.Objects[kinds.Of(kinds.All(), kind).Noun] = n
	}
	p := env.Printer()
	switch p.Format {
	case cli.JSON:
		return p.JSON(s)
	case cli.ID, cli.Name:
		return env.Printf("%s", file)
	}
	headings := []cli.Heading{
		{Title: "CLUSTER ID", Holds: holds.ID},
		{Title: "REVISION"},
		{Title: "TIME", Holds: holds.Time},
		{Title: "VERSION", Holds: holds.Essential},
		{Title: "SIZE"},
		{Title: "FOLLOWS"},
	}
	err = p.Table(headings, []string{
		s.ClusterID, strconv.FormatUint(s.Revision, 10), at.Format(time.RFC3339), s.Version, bytesText(p, size), s.Follows,
	})
	if err != nil {
		return err
	}
	between := ""
	if len(s.Addrs) > 0 {
		between = "\nThe managers were at " + cli.Clean(strings.Join(s.Addrs, ", ")) + ".\n"
	}
	if err := env.Printf("%s", between); err != nil {
		return err
	}
	var rows [][]string
	for _, kind := range slices.Sorted(maps.Keys(s.Objects)) {
		rows = append(rows, []string{kind, strconv.Itoa(s.Objects[kind])})
	}
	return cli.PrintTable(env.Streams.Out, []string{"CONTENT", "NUMBER"}, append(rows,
		[]string{"revision", strconv.Itoa(s.Revisions)}, []string{"earlier version", strconv.Itoa(s.Versions)},
		[]string{"request", strconv.Itoa(s.Requests)}, []string{"member", strconv.Itoa(s.Members)}))
}

// bytesText returns a size for people. In a pipe, it has the rounding that scripts know.
func bytesText(p cli.Printer, n int64) string {
	const kib, mib = 1 << 10, 1 << 20
	switch {
	case p.Width > 0:
		return display.Size(n)
	case n < mib:
		return fmt.Sprintf("%d KiB", (n+kib-1)/kib)
	}
	return fmt.Sprintf("%.1f MiB", float64(n)/mib)
}
