package cluster

import (
	"context"
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/wire/clusterformat"
)

// nearlyFull is the part of a limit, in percent, from which the status warns of its use.
const nearlyFull = 80

// warningsOf returns what an operator should know about a cluster, besides its quorum.
func warningsOf(ctx context.Context, env *command.Env, c *client.Client, r *holdfast.StatusResponse) []string {
	all := slices.Concat(upgradeWarnings(r), swarmWarnings(r), unfedWarnings(ctx, env, c, r))
	if problem := clusterstate.PendingKey(r.UnlockKeyPending).Problem(); problem != "" {
		all = append(all, problem)
	}
	for _, m := range r.Members {
		all = append(all, managerWarnings(m)...)
	}
	if r.ReplacingAuthority {
		all = append(all, rotationText(r.OutdatedNodes))
	}
	return append(all, limitWarnings(r)...)
}

// upgradeWarnings says if the leader cannot run the cluster's format.
func upgradeWarnings(r *holdfast.StatusResponse) []string {
	isUpgradedLeader := func(m *holdfast.Member) bool { return m.Leader && m.Format >= clusterformat.Newest }
	if r.Format >= clusterformat.Oldest || !slices.ContainsFunc(r.Members, isUpgradedLeader) {
		return nil
	}
	return []string{fmt.Sprintf("the cluster accepts no writes, and replaces no tasks, until its data is migrated from format %d; %s",
		r.Format, clusterformat.Remedy)}
}

// swarmWarnings says how the cluster stands towards Docker's managers.
func swarmWarnings(r *holdfast.StatusResponse) (all []string) {
	if f := r.Following; f != nil {
		all = append(all, followingText(f))
	}
	if r.HandBack != "" {
		all = append(all, clusterstate.HandBackState(r.HandBack))
	}
	if len(r.AwaitedNodes) > 0 {
		all = append(all, clusterstate.AwaitedIn(r))
	}
	return all
}

func managerWarnings(m *holdfast.Member) (all []string) {
	manager := "manager " + m.Hostname
	if problem := clusterstate.ClockProblemOf(m); problem != "" {
		all = append(all, manager+": "+problem)
	}
	if reason := m.Upkeep.GetBackupError(); reason != "" {
		all = append(all, manager+" cannot make backups: "+reason)
	}
	if problem := diskProblem(m.Upkeep.GetDisk()); problem != "" {
		all = append(all, manager+": "+problem)
	}
	if m.Upkeep.GetBehind() {
		all = append(all, manager+" is behind the leader, and sends its clients to other managers; check its disk")
	}
	return all
}

func limitWarnings(r *holdfast.StatusResponse) (all []string) {
	switch {
	case r.WantedTasks > r.MaxTasks:
		all = append(all, fmt.Sprintf("services request %d tasks, but the limit is %d, so no more tasks are created for the largest services; "+
			"scale them down, or raise the limit: ctl cluster update --max-tasks N", r.WantedTasks, r.MaxTasks))
	case r.MaxTasks > 0 && 100*r.WantedTasks/r.MaxTasks >= nearlyFull:
		all = append(all, fmt.Sprintf("services request %d tasks, and the limit is %d", r.WantedTasks, r.MaxTasks))
	}

	for _, q := range r.ResourceQuotas {
		if q.UsedBytes >= q.QuotaBytes/100*nearlyFull {
			all = append(all, clusterstate.QuotaUse(q))
		}
	}

	for _, n := range r.Networks {
		if n.Total > 0 && 100*n.Used >= nearlyFull*n.Total {
			all = append(all, fmt.Sprintf("network %s has used %d of its %d addresses; when they run out, new tasks will wait for a free address",
				n.Name, n.Used, n.Total))
		}
	}
	return all
}

func diskProblem(d *holdfast.DiskState) string {
	const mebibyte = 1 << 20
	sizes := fmt.Sprintf("%d MiB are free, and %d MiB are needed", d.GetFreeBytes()/mebibyte, (d.GetNeededBytes()+mebibyte-1)/mebibyte)
	switch {
	case d.GetLacksInodes():
		return "its disk has run out of inodes, and counts as full; while a majority lacks space, writes that add data are refused"
	case d.GetFreeBytes() < d.GetNeededBytes():
		return "the next snapshot does not fit on its disk: " + sizes + "; while a majority lacks space, writes that add data are refused"
	case d.GetFreeBytes() < 2*d.GetNeededBytes():
		return "its disk will soon be too small for a snapshot: " + sizes
	}
	return ""
}

func followingText(f *holdfast.Following) string {
	text := fmt.Sprintf("this cluster follows the Docker swarm %s, and has recorded the swarm's Raft log up to entry %d",
		cli.Clean(f.Swarm), f.Index)
	switch {
	case !f.Member:
		return text + "; the follower is not connected to the swarm, so new changes are not recorded"
	case f.Leader == "":
		return text + "; the follower has no contact with the swarm's leader"
	}
	return text + "; the swarm's leader is " + cli.Clean(f.Leader)
}
