package cluster

import (
	"context"
	"io"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/wire"
)

// protection says how a backup is encrypted.
type protection struct {
	recipients, recipientFiles []string
	passphraseFile             string
}

func newSnapshotSave(env *command.Env) *cobra.Command {
	p := &protection{}
	cmd := &cobra.Command{
		Use:   "save [flags] FILE",
		Short: "Save an encrypted backup of the cluster",
		Long: `Save a backup of the whole cluster at the current revision, including its history, secrets and keys. The cluster
stays available during the backup.

The backup is encrypted with a passphrase, or with the public keys of its recipients. Use "age-keygen" to generate a
key pair. Anyone who can decrypt the backup can control the cluster.

FILE is created, or replaced if it exists, only after the backup is complete.`,
		Example: "  ctl cluster snapshot save prod.backup\n" +
			"  ctl cluster snapshot save --recipient age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p prod.backup",
		Args: usage.ExactArgs(1),
	}
	cmd.Flags().StringArrayVar(&p.recipients, "recipient", nil, "encrypt the backup for this public `KEY`; can be repeated")
	cmd.Flags().StringArrayVar(&p.recipientFiles, "recipients-file", nil,
		"encrypt the backup for all public keys in this `FILE`, one per line")
	cmd.Flags().StringVar(&p.passphraseFile, "passphrase-file", "", "`FILE` with the backup's passphrase (default: prompt for it)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		to, err := p.parse(env.Streams)
		if err != nil {
			return err
		}
		return env.RunLong(func(ctx context.Context, c *client.Client, args []string) error {
			return runSnapshotSave(ctx, env, c, args[0], to, p.keyFlag())
		})(cmd, args)
	}
	return env.WithLocal(cmd)
}

// parse returns the recipients. It asks for a passphrase if there are none.
func (p *protection) parse(s cli.Streams) ([]age.Recipient, error) {
	to, err := backupfile.Recipients(p.recipients, p.recipientFiles)
	if err != nil {
		return nil, usageError(err)
	}
	if len(to) > 0 {
		if p.passphraseFile != "" {
			return nil, cli.Usagef("--passphrase-file cannot be used together with --recipient or --recipients-file")
		}
		return to, nil
	}
	passphrase, err := p.passphrase(s)
	if err != nil {
		return nil, err
	}
	r, err := age.NewScryptRecipient(passphrase)
	return []age.Recipient{r}, err
}

func (p *protection) passphrase(s cli.Streams) (string, error) {
	if p.passphraseFile != "" {
		text, err := backupfile.ReadPassphrase(p.passphraseFile)
		return text, usageError(err)
	}
	if !s.InIsTerminal() {
		return "", cli.Usagef("a backup is always encrypted: specify --recipient, --recipients-file or --passphrase-file")
	}
	text, err := s.ReadSecret("Passphrase for the backup: ")
	if err != nil {
		return "", err
	}
	again, err := s.ReadSecret("Repeat the passphrase: ")
	switch {
	case err != nil:
		return "", err
	case text == "":
		return "", cli.Usagef("the passphrase is empty")
	case text != again:
		return "", cli.Usagef("the passphrases do not match")
	}
	return text, nil
}

// keyFlag returns the flag with which other commands decrypt the backup, and a space. key.txt is the name that age's manual uses.
func (p *protection) keyFlag() string {
	switch {
	case len(p.recipients)+len(p.recipientFiles) > 0:
		return "--identity-file key.txt "
	case p.passphraseFile != "":
		return "--passphrase-file " + display.ShellWord(p.passphraseFile) + " "
	}
	return ""
}

// usageError returns the error of a flag as one of the command line.
func usageError(err error) error {
	if err == nil {
		return nil
	}
	return &cli.UsageError{Msg: err.Error(), Hint: errkind.Hint(err)}
}

func runSnapshotSave(ctx context.Context, env *command.Env, c *client.Client, file string, to []age.Recipient, keyFlag string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the stream if the file cannot be written
	stream, err := c.Cluster().GetBackup(ctx, &holdfast.GetBackupRequest{})
	if err != nil {
		return err
	}
	var r *backupfile.Reader
	var contents *backupfile.Contents
	size, err := backupfile.Create(file, to, func(w io.Writer) (err error) {
		// Check the backup while it is written.
		if r, err = backupfile.NewReader(io.TeeReader(backupfile.Receive(stream), w)); err == nil {
			contents, err = r.ReadAll(nil)
		}
		return err
	})
	if err != nil {
		return err
	}
	header, _ := stream.Header() // the stream has worked
	problems := header.Get(wire.BackupProblem)
	if len(problems) > 0 {
		env.Notef("a Docker swarm cannot be started from this backup: %s", cli.Clean(problems[0]))
	}
	if !env.HumanOutput() {
		return printSnapshot(env, file, size, r.Header, contents)
	}
	arguments := keyFlag + display.ShellFile(file)
	if err := env.Printf("Saved revision %d to %s (%s, encrypted). To see what is in it:\n\n    ctl cluster snapshot inspect %s\n",
		r.Header.Revision, cli.Clean(file), bytesText(env.Printer(), size), arguments); err != nil {
		return err
	}
	if len(problems) > 0 {
		return nil
	}
	if contents.Follows == "" {
		return env.Printf("To restore the cluster from it, on any machine:\n\n    managerd restore %s", arguments)
	}
	return env.Printf("To start the Docker swarm from it on a new machine:\n\n    managerd export-swarm %s /var/lib/docker/swarm", arguments)
}
