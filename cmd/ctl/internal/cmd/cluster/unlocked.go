package cluster

import (
	"context"
	"strings"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
)

const (
	// unlockPatience is how long a manager that is reachable may take to store its data keys without a lock.
	unlockPatience = 10 * time.Second
	unlockPoll     = 100 * time.Millisecond
)

// confirmUnlocked waits until the managers start without the unlock key, and names those that have not confirmed it. version is that of
// the cluster object in which autolock is off. The change is stored by then, so a failure is only a warning.
func confirmUnlocked(ctx context.Context, env *command.Env, c *client.Client, version uint64) {
	var last *holdfast.StatusResponse
	for end := time.Now().Add(unlockPatience); time.Now().Before(end); time.Sleep(unlockPoll) {
		status, err := c.Cluster().Status(ctx, &holdfast.StatusRequest{})
		if err != nil && last == nil {
			env.Notef("warning: keep the unlock key, because it is not known whether the managers start without it: %v", err)
			return
		}
		if err != nil {
			break
		}
		last = status
		if _, mayConfirm := stillLocked(last.Members, version); !mayConfirm {
			break
		}
	}
	if names, _ := stillLocked(last.GetMembers(), version); len(names) > 0 {
		env.Notef("warning: keep the unlock key, because these managers have not confirmed that they start without it: %s; "+
			"to check again, repeat this command", strings.Join(names, ", "))
	}
	if names := last.GetUnfedEngines(); len(names) > 0 {
		env.Notef("warning: keep the unlock key, because these manager engines do not answer, and may still need it: %s",
			strings.Join(names, ", "))
	}
}

// stillLocked returns the hostnames of the members that have not confirmed a version, and whether any of them is reachable.
func stillLocked(members []*holdfast.Member, version uint64) (names []string, mayConfirm bool) {
	for _, m := range members {
		if m.Upkeep.GetUnlockedVersion() < version {
			names, mayConfirm = append(names, m.Hostname), mayConfirm || m.Reachable
		}
	}
	return names, mayConfirm
}
