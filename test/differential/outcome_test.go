package differential

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/test/differential/world"
)

// rule is a way in which users must be no worse off than on Swarm. Unlike the comparison in compare_test.go, these rules know nothing of
// how either side works, and no listed difference excuses a breach.
type rule string

const (
	endsHealthy     rule = "if Swarm ends with all tasks healthy, so does Holdfast"
	endsUpdated     rule = "if Swarm ends on a new version that works, so does Holdfast"
	noFalseSuccess  rule = "an update that Swarm fails, and that leaves a server without its tasks, is no success"
	servesAsLong    rule = "tasks serve for at least as long"
	sharesNoLonger  rule = "two containers share a writable volume for at most as long"
	commandSucceeds rule = "a docker command that succeeds on Swarm exits with 0"
)

// contest is what both sides have made of one service in one period.
type contest struct {
	*situation
	ours, swarm world.Outcome
	before      *contest // the previous period, or nil
}

// breaches returns the rules that we have broken.
func (c contest) breaches() (broken []rule) {
	var (
		image       = c.imageName()
		wanted      = c.swarm.Wanted
		allowance   = max(c.ours.Replaced, c.swarm.Replaced) // a second for each
		lacksTasks  = c.ours.HealthyTasks() < wanted
		swarmIsDone = c.swarm.Healthy[image] == wanted
		oursIsDone  = c.ours.Healthy[image] == wanted
		// If we have not deployed the version, that is a breach of its own, and the command must not hide it.
		shouldSucceed = swarmIsDone && (oursIsDone || c.scales())
	)
	for r, isBroken := range map[rule]bool{
		endsHealthy:     c.swarm.HealthyTasks() == wanted && lacksTasks,
		endsUpdated:     swarmIsDone && !oursIsDone,
		noFalseSuccess:  c.updates() && c.swarm.HasFailed() && c.wasServer() && lacksTasks && c.ours.Update == "completed",
		servesAsLong:    c.ours.Served < c.swarm.Served-allowance,
		sharesNoLonger:  c.ours.Shared > c.swarm.Shared+allowance,
		commandSucceeds: shouldSucceed && c.failsCommand(),
	} {
		if isBroken {
			broken = append(broken, r)
		}
	}
	slices.Sort(broken)
	return broken
}

// wasServer reports whether the first image of the service keeps running.
func (c *situation) wasServer() bool {
	if c.before != nil {
		return c.before.wasServer()
	}
	return c.image().Run == 0
}

func (c *situation) scales() bool {
	return c.before != nil && c.spec.GetReplicated().GetReplicas() != c.before.spec.GetReplicated().GetReplicas()
}

func (c contest) failsCommand() bool {
	for i, theirs := range c.swarm.Commands {
		// Swarm, too, refuses a rollback after an automatic one. Whether the update should have failed is judged in its own period.
		if theirs.Verb == "rollback" && c.before.ours.Update == "rollback_completed" {
			continue
		}
		if exit := c.ours.Commands[i].Exit; theirs.Exit == world.Succeeded && exit != world.Succeeded && exit != world.RolledBack {
			return true
		}
	}
	return false
}

// judgeOutcomes returns the breaches in a scenario that no trade-off explains, and the names of the trade-offs that it shows.
func judgeOutcomes(s *scenario, ours, swarm world.Result) (faults []string, shown map[string]bool) {
	if swarm.Failure != "" {
		return []string{"SwarmKit: " + swarm.Failure}, nil
	}
	shown, last := map[string]bool{}, map[string]*contest{}
	for c := range situations(s, ours, swarm) {
		name := c.spec.Annotations.Name
		contest := contest{c, ours.Outcomes[c.period][name], swarm.Outcomes[c.period][name], last[name]}
		last[name] = &contest
		for _, broken := range contest.breaches() {
			i := slices.IndexFunc(tradeOffs(), func(t tradeOff) bool { return slices.Contains(t.loses, broken) && t.applies(contest) })
			if i >= 0 {
				shown[tradeOffs()[i].name] = true
				continue
			}
			faults = append(faults, fmt.Sprintf("period %d, %s: %s\n\tHoldfast: %s\n\tSwarm:    %s",
				c.period+1, name, broken, describe(contest.ours), describe(contest.swarm)))
		}
	}
	return faults, shown
}

func describe(o world.Outcome) string {
	text := fmt.Sprintf("update %s, healthy %v of %d, strayed %d s, served %d s, shared %d s, %d new tasks",
		o.Update, o.Healthy, o.Wanted, o.Strayed, o.Served, o.Shared, o.Replaced)
	for _, c := range o.Commands {
		text += fmt.Sprintf(", %s %s", c.Verb, c.Exit)
	}
	return text
}

// checkOutcomes fails the test if our users are worse off than in each of SwarmKit's outcomes.
func (o oracle) checkOutcomes(t *testing.T, s *scenario) {
	var (
		ours   = playOurs(t, s)
		swarm  world.Result
		faults []string
	)
	for i := 0; i == 0 || i < *outcomePlays && len(faults) > 0; i++ {
		swarm = o.play(t, s)
		faults, _ = judgeOutcomes(s, ours, swarm)
	}
	if len(faults) > 0 {
		t.Errorf("\n%s\n%s", s.text, strings.Join(faults, "\n"))
	}
	if *trace {
		t.Logf("\n%s\nHoldfast:\n%s\nSwarmKit:\n%s", s.text, strings.Join(ours.Trace, "\n"), strings.Join(swarm.Trace, "\n"))
	}
}
