package cluster

import (
	"context"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/internal/cli"
	"holdfast/internal/cli/duration"
	"holdfast/internal/model/kinds"
)

type updateOptions struct {
	revisions, interval, entries uint64
	versions, maxTasks           uint64
	taskHistory                  int64
	bytes, versionBytes          string
	age, recent, removed         time.Duration
	certExpiry                   time.Duration
	labelAdd, labelRm            []string
	quotas                       []string
	holdFormat, autolock         bool
	controllers, autoReplace     bool
	exec                         bool
	given                        func(flag string) bool // reports whether a flag was given
}

// The flags that change a setting. Settings whose flag is not given stay as they are.
const (
	flagRevisions = "history-revisions"
	flagBytes     = "history-bytes"
	flagAge       = "history-age"
	flagRecent    = "history-recent"
	flagVersions  = "history-versions"
	flagSpecBytes = "history-version-bytes"
	flagRemoved   = "history-removed"
	flagInterval  = "snapshot-interval"
	flagEntries   = "log-entries-for-slow-followers"
	flagHold      = "hold-format"
	flagControl   = "controllers"
	flagExpiry    = "cert-expiry"
	flagReplace   = "auto-replace"
	flagAutolock  = "autolock"
	flagExec      = "exec"
	flagMaxTasks  = "max-tasks"
	flagTasksKept = "task-history-limit"
	flagQuota     = "resource-quota"
)

// edit holds the changes that the flags ask for.
type edit struct {
	settings []func(*api.ClusterSpec)
	add      map[string]string
	remove   []string
}

func newUpdate(env *command.Env) *cobra.Command {
	o := &updateOptions{}
	cmd := &cobra.Command{
		Use:     "update [flags]",
		Short:   "Change cluster settings: history, Raft, certificates, upgrades and labels",
		Example: "  ctl cluster update --history-revisions 50000 --history-bytes 256m",
		Args:    usage.NoArgs,
	}
	fs := cmd.Flags()
	fs.Uint64Var(&o.revisions, flagRevisions, 0, "number of revisions to keep; 0 for the default, 10,000")
	fs.StringVar(&o.bytes, flagBytes, "", "total `SIZE` of the changes to keep, such as 32m; 0 for the default, 64m")
	duration.Var(fs, &o.age, flagAge, 0, "delete changes that are older than this; 0 for no limit")
	duration.Var(fs, &o.recent, flagRecent, 0, "keep changes newer than this, even beyond --history-revisions; 0 for the default, 1h")
	fs.Uint64Var(&o.versions, flagVersions, 0, "number of earlier versions to keep per object; 0 for the default, 100")
	fs.StringVar(&o.versionBytes, flagSpecBytes, "", "total `SIZE` of the earlier versions to keep per object kind; 0 for the default, 64m")
	duration.Var(fs, &o.removed, flagRemoved, 0, "how long to keep the versions of a removed object; 0 for the default, 720h")
	fs.Uint64Var(&o.interval, flagInterval, 0,
		"number of Raft log entries between snapshots, plus as many for each 256 MiB of the last one; 0 for the default, 10,000")
	fs.Uint64Var(&o.entries, flagEntries, 0, "number of Raft log entries to keep after a snapshot; 0 for the default, 500")
	fs.Uint64Var(&o.maxTasks, flagMaxTasks, 0, "maximum total number of tasks that services can request; 0 for the default, 120,000")
	fs.Int64Var(&o.taskHistory, flagTasksKept, 0, "number of tasks to keep per slot, which is 5 in a new cluster; negative for no limit")
	fs.StringArrayVar(&o.quotas, flagQuota, nil,
		"maximum size of all resources, or of those of one kind, as `[KIND=]SIZE`; "+
			"0 for the default, which is 256m for all and no quota for a kind")
	duration.Var(fs, &o.certExpiry, flagExpiry, 0, "validity period of node certificates, at least 1h; nodes renew them automatically")
	fs.BoolVar(&o.autolock, flagAutolock, false, "encrypt the managers' state with a key that is not stored on their machines; "+
		"on startup, a manager gets the key from the other managers or from ctl cluster unlock")
	fs.BoolVar(&o.holdFormat, flagHold, false,
		"during an upgrade, keep the old cluster format so that managers can be downgraded again; "+
			"--"+flagHold+"=false switches to the new format once all managers can read it")
	fs.BoolVar(&o.controllers, flagControl, false, "let the managers orchestrate services; --"+flagControl+
		"=false leaves orchestration to your own controller")
	fs.BoolVar(&o.autoReplace, flagReplace, false,
		"let a manager that lost its state replace its old member when it rejoins with the same hostname and address; "+
			"the other managers must have a quorum on their own, and autolock must be off")
	fs.BoolVar(&o.exec, flagExec, false, "allow admins to use exec, cp, top and stats on tasks, as a new cluster does; --"+flagExec+
		"=false refuses these commands")
	fs.StringArrayVar(&o.labelAdd, "label-add", nil, "add or replace a label, `KEY[=VALUE]`")
	fs.StringArrayVar(&o.labelRm, "label-rm", nil, "remove the label with this `KEY`")
	o.given = fs.Changed
	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
		return runUpdate(ctx, env, c, o)
	})
	return cmd
}

func runUpdate(ctx context.Context, env *command.Env, c *client.Client, o *updateOptions) error {
	e, err := o.parse()
	if err != nil {
		return err
	}
	updated, err := update(ctx, c, e.apply, nil)
	if err != nil {
		return err
	}
	if o.given(flagAutolock) && !o.autolock {
		confirmUnlocked(ctx, env, c, updated.Meta.Version.Index)
	}
	if err := command.PrintDone(env, kinds.Cluster(), updated, "Updated %s."); err != nil || !o.autolock {
		return err
	}
	if env.HumanOutput() {
		return printUnlockKey(ctx, env, c)
	}
	if updated.UnshownUnlockKey != nil {
		env.Notef("autolock takes effect once you have retrieved the unlock key: ctl cluster unlock-key")
	}
	return nil
}

func (o *updateOptions) parse() (edit, error) {
	e := edit{remove: o.labelRm}
	var size, versionSize int64
	var err error
	for _, s := range []struct {
		flag, text string
		size       *int64
	}{{flagBytes, o.bytes, &size}, {flagSpecBytes, o.versionBytes, &versionSize}} {
		if !o.given(s.flag) {
			continue
		}
		if *s.size, err = values.ParseBytes(s.text); err != nil {
			return e, cli.Usagef("--%s: %v", s.flag, err)
		}
	}
	for flag, d := range map[string]time.Duration{flagAge: o.age, flagRecent: o.recent, flagRemoved: o.removed} {
		if d < 0 {
			return e, cli.Usagef("--%s: %v is negative", flag, d)
		}
	}
	if e.add, err = values.ParseLabels(o.labelAdd); err != nil {
		return e, cli.Usagef("--label-add: %v", err)
	}
	for _, text := range o.quotas {
		set, err := parseQuota(text)
		if err != nil {
			return e, cli.Usagef("--%s: %v", flagQuota, err)
		}
		e.settings = append(e.settings, set)
	}
	for _, s := range []struct {
		flag string
		set  func(*api.ClusterSpec)
	}{
		{flagRevisions, func(s *api.ClusterSpec) { s.History.Revisions = o.revisions }},
		{flagBytes, func(s *api.ClusterSpec) { s.History.Bytes = uint64(size) }},
		{flagAge, func(s *api.ClusterSpec) { s.History.Age = protoAge(o.age) }},
		{flagRecent, func(s *api.ClusterSpec) { s.History.Recent = protoAge(o.recent) }},
		{flagVersions, func(s *api.ClusterSpec) { s.History.Versions = o.versions }},
		{flagSpecBytes, func(s *api.ClusterSpec) { s.History.VersionBytes = uint64(versionSize) }},
		{flagRemoved, func(s *api.ClusterSpec) { s.History.Removed = protoAge(o.removed) }},
		{flagInterval, func(s *api.ClusterSpec) { s.Raft.SnapshotInterval = o.interval }},
		{flagEntries, func(s *api.ClusterSpec) { s.Raft.LogEntriesForSlowFollowers = o.entries }},
		{flagMaxTasks, func(s *api.ClusterSpec) { s.Orchestration.MaxTasks = o.maxTasks }},
		{flagTasksKept, func(s *api.ClusterSpec) { s.Orchestration.TaskHistoryRetentionLimit = o.taskHistory }},
		{flagExpiry, func(s *api.ClusterSpec) { s.CAConfig.NodeCertExpiry = types.DurationProto(o.certExpiry) }},
		{flagAutolock, func(s *api.ClusterSpec) { s.EncryptionConfig.AutoLockManagers = o.autolock }},
		{flagControl, func(s *api.ClusterSpec) { s.Controllers = o.controllers }},
		{flagReplace, func(s *api.ClusterSpec) { s.AutoReplace = o.autoReplace }},
		{flagExec, func(s *api.ClusterSpec) { s.DisableExec = !o.exec }},
		{flagHold, func(s *api.ClusterSpec) { s.HoldFormat = o.holdFormat }},
	} {
		if o.given(s.flag) {
			e.settings = append(e.settings, s.set)
		}
	}
	return e, nil
}

// protoAge returns a time for the API, which is nil for the default.
func protoAge(age time.Duration) *types.Duration {
	if age == 0 {
		return nil
	}
	return types.DurationProto(age)
}

func (e edit) apply(spec *api.ClusterSpec) {
	for _, set := range e.settings {
		set(spec)
	}
	spec.Annotations.Labels = values.EditLabels(spec.Annotations.Labels, e.remove, e.add)
}
