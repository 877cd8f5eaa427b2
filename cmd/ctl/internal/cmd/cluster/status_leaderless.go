package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/sleep"
	"holdfast/internal/model/clusterstate"
)

const (
	// electionPatience is how long people wait for an election, before they get the view of one manager.
	electionPatience = 3 * time.Second
	membersPoll      = 500 * time.Millisecond
)

// readStatus returns the leader's status. If people are waiting for it, and there is no leader, it prints what one manager knows instead,
// and fails. Scripts rely on the command to wait for a leader.
func readStatus(ctx context.Context, env *command.Env, c *client.Client) (*holdfast.StatusResponse, error) {
	if !env.HumanOutput() || !cli.IsTerminal(env.Streams.Out) {
		return c.Cluster().Status(ctx, &holdfast.StatusRequest{})
	}

	// Any manager lists the members, so this also fails with the usual error if none answers.
	for leaderless := time.Now(); ; {
		r, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
		if err != nil {
			return nil, err
		}

		if hasLeader(r.Members) {
			status, err := statusWhileLed(ctx, c)
			if !errors.Is(err, errLeaderLost) {
				return status, err
			}
			leaderless = time.Now()
		} else if time.Since(leaderless) >= electionPatience {
			return nil, printLeaderless(ctx, env, c, r.Members)
		}
		sleep.For(ctx, membersPoll)
	}
}

func hasLeader(members []*holdfast.Member) bool {
	health := clusterstate.QuorumOf(members).Health()
	return health == clusterstate.Healthy || health == clusterstate.Degraded
}

var errLeaderLost = errors.New("the leader was lost")

// statusWhileLed asks for the status, and gives up with errLeaderLost as soon as the members have no leader.
func statusWhileLed(ctx context.Context, c *client.Client) (*holdfast.StatusResponse, error) {
	ctx, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop(nil)

	watching.Go(func() {
		for sleep.For(ctx, membersPoll); ctx.Err() == nil; sleep.For(ctx, membersPoll) {
			r, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
			if err == nil && !hasLeader(r.Members) {
				stop(errLeaderLost)
			}
		}
	})

	status, err := c.Cluster().Status(ctx, &holdfast.StatusRequest{})
	if err != nil && errors.Is(context.Cause(ctx), errLeaderLost) {
		return nil, errLeaderLost
	}
	return status, err
}

// printLeaderless prints the members as one manager sees them. It returns the error that the command ends with.
func printLeaderless(ctx context.Context, env *command.Env, c *client.Client, members []*holdfast.Member) error {
	var down []string
	for _, m := range byHostname(members) {
		if !m.Reachable && m.Role == "voter" {
			down = append(down, m.Hostname)
		}
	}

	quorum := clusterstate.QuorumOf(members)
	view := "This is the view of one manager."
	if _, answering, _ := command.LocalMembers(ctx, c); answering != nil {
		view = "This is " + answering.Hostname + "'s view."
	}

	next := []string{"Read the managers' logs to see why none becomes the leader."}
	if quorum.Health() == clusterstate.NoQuorum {
		next = []string{
			fmt.Sprintf("Start managerd on %s, or restore the network between the managers.", display.And(down)),
			"If the quorum is lost for good, read: managerd force-new-cluster --help",
		}
	}

	err := printVerdict(ctx, env, c, quorum.Verdict()+" "+view, members, []cli.Field{
		cli.Line("Effect", "Containers keep running, but those that exit are not replaced, and no change is accepted."),
		{Label: "Next", Lines: next},
	})
	return cmp.Or(err, cli.Exited(cli.ExitNoAnswer))
}
