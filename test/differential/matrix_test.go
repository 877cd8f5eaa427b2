package differential

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

var (
	cells        = flag.Int("cells", 0, "the number of cells of the matrix to play (default 100, or all with HOLDFAST_SOAK)")
	part         = flag.Int("part", 1, "which part of these cells to play")
	parts        = flag.Int("parts", 1, "the number of parts into which these cells are divided")
	outcomePlays = flag.Int("outcome-plays", plays, "how often SwarmKit may play a scenario until its users are no better off than ours")
)

// program is how the old version v1 and the new version v2 of a program behave.
type program struct{ name, v1, v2 string }

func programs() []program {
	return []program{
		{"works", "stop=2s", "stop=2s"},
		{"boots slowly", "boot=12s", "boot=12s"},
		{"never gets healthy", "", "never-serves"},
		{"never gets healthy, and exits with 0", "graceful", "never-serves graceful"},
		{"gets unhealthy later", "", "hangs=20s"},
		{"gets unhealthy later, and exits with 0", "graceful", "hangs=20s graceful"},
		{"locks its volume", "boot=3s locks", "boot=3s locks"},
		{"fails once", "", "fails-once"},
		{"crashes", "", "run=2s exit=1"},
		{"prints its usage", "", "run=1s never-serves"},
		{"has no image", "", "missing pull=2s"},
		{"is pulled slowly", "stop=2s", "pull=10s stop=2s"},
		{"runs to an end", "run=3s never-serves", "run=3s never-serves"},
	}
}

// sequels returns what users do after an update. N stands for the number of replicas.
func sequels() []string {
	return []string{
		"update web replicas=0\nobserve 20s\nupdate web replicas=N\nobserve 90s",
		"update web\nobserve 150s",
		"rollback web\nobserve 150s",
	}
}

// cell returns the script in which a service with some options is updated to the new version of a program.
func cell(title string, p program, replicas, options, sequel string) string {
	script := fmt.Sprintf("scenario %s\nimage v1 %s\nimage v2 %s\n", title, p.v1, p.v2) +
		fmt.Sprintf("create web replicas=N %s\nobserve 30s\nupdate web image=v2\nobserve 150s\n%s", options, sequel)
	return strings.ReplaceAll(script, "replicas=N", "replicas="+replicas)
}

// matrix returns a script for each combination of a program, Swarm's settings and a sequel.
func matrix() (all []string) {
	options := []string{""}
	for _, choices := range [][]string{
		{"update-order=stop-first", "update-order=start-first rollback-order=start-first"},
		{"restart-condition=any", "restart-condition=on-failure", "restart-condition=none"},
		{"update-failure-action=pause", "update-failure-action=rollback", "update-failure-action=continue"},
		{"", "host-port=0", "host-port=80"},
		{"", "volume=data", "volume=data constraint=node.hostname==n1"},
		{"", "health-check"},
	} {
		var longer []string
		for _, start := range options {
			for _, choice := range choices {
				longer = append(longer, start+" "+choice)
			}
		}
		options = longer
	}
	for _, p := range programs() {
		for _, replicas := range []string{"1", "3"} {
			for _, o := range options {
				for _, sequel := range sequels() {
					all = append(all, cell(strconv.Itoa(len(all)), p, replicas, o, sequel))
				}
			}
		}
	}
	return all
}

func TestOutcomesOfMatrix(t *testing.T) {
	o, all, n := newOracle(t), matrix(), 100
	if os.Getenv("HOLDFAST_SOAK") != "" {
		n = len(all)
	}
	rand.New(rand.NewPCG(0, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] }) //nolint:gosec // it must be repeatable
	if *part < 1 || *part > *parts {
		t.Fatalf("-part must be between 1 and %d", *parts)
	}
	for i := *part - 1; i < min(len(all), cmp.Or(*cells, n)); i += *parts {
		o.checkScript(t, all[i])
	}
}

// These are the specs that Dokploy and CapRover give to their users' programs. Both platforms run on one machine, behind a proxy.
func TestOutcomesOnPlatforms(t *testing.T) {
	const dokploy = "update-order=start-first update-failure-action=rollback rollback-order=start-first"
	o := newOracle(t)
	for row, platform := range [][2]string{
		{"Dokploy", dokploy},
		{"Dokploy with a volume", dokploy + " volume=data"},
		{"Dokploy with a health check", dokploy + " health-check"},
		{"Dokploy with both", dokploy + " volume=data health-check"},
		{"Dokploy with both and on-failure", dokploy + " volume=data health-check restart-condition=on-failure"},
		{"CapRover", "update-order=start-first"},
		{"CapRover with a volume", "volume=data"},
	} {
		for column, p := range programs() {
			for i, sequel := range sequels() {
				if isSampled := i == (row+column)%len(sequels()); !isSampled && !testcluster.Wide() {
					continue
				}
				title := fmt.Sprintf("%s, %s, sequel %d", platform[0], p.name, i)
				o.checkScript(t, "node n1\nwait 1s\n"+cell(title, p, "1", platform[1], sequel))
			}
		}
	}
}

func (o oracle) checkScript(t *testing.T, script string) {
	s, err := parse(script)
	if err != nil {
		t.Fatal(err)
	}
	t.Run(s.title, func(t *testing.T) { o.checkOutcomes(t, s) })
}
