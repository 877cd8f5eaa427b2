package engines

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"filippo.io/age"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// runbooks returns the code blocks in the numbered steps of the guides in docs/operate, by the title of their runbook.
func runbooks(t *testing.T) map[string][]string {
	t.Helper()
	all := map[string][]string{}
	for _, name := range []string{"runbooks.md", "machines.md", "upgrade.md"} {
		page, err := os.ReadFile("../../docs/operate/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for section := range strings.SplitSeq(string(page), "\n## ") {
			title, _, _ := strings.Cut(section, "\n")
			for _, block := range regexp.MustCompile("(?s)   ```sh\n(.*?)   ```").FindAllStringSubmatch(section, -1) {
				all[title] = append(all[title], block[1])
			}
		}
	}
	return all
}

// steps returns the code blocks of a runbook. It must have as many as the caller runs.
func (l *layout) steps(title string, n int) []string {
	l.t.Helper()
	blocks := runbooks(l.t)[title]
	if len(blocks) != n {
		l.t.Fatalf("the runbook %q has %d code blocks, and the test runs %d", title, len(blocks), n)
	}
	return blocks
}

// fill replaces the placeholders in a block, which are given as pairs with their values.
func fill(block string, values ...string) string {
	return strings.NewReplacer(values...).Replace(block)
}

type runbookTest struct {
	title   string
	follow  func(*layout)
	layouts []string // those that apply; CI uses the first
}

func runbookTests() []runbookTest {
	const one, three, swarm = "one machine", "three machines", "taken over"
	return []runbookTest{
		{"Replace a manager", (*layout).replaceManager, []string{three, swarm}},
		{"Recover from the loss of quorum", (*layout).forceNewCluster, []string{three, swarm, one}},
		{"Restore a backup", (*layout).restoreInPlace, []string{swarm, three, one}},
		{"Unlock the cluster", (*layout).lock, []string{one, three, swarm}},
		{"Change the address of a machine", (*layout).moveAll, []string{three, swarm, one}},
		{"Redirect a worker", (*layout).restoreElsewhere, []string{three, swarm}},
		{"Let an engine join again", (*layout).rejoin, []string{one, three, swarm}},
		{"Rolling upgrade", (*layout).upgrade, []string{one, three, swarm}},
		{"Hand back", (*layout).handBack, []string{one, three, swarm}},
	}
}

func TestEachRunbookHasATest(t *testing.T) {
	for title := range runbooks(t) {
		if !slices.ContainsFunc(runbookTests(), func(r runbookTest) bool { return r.title == title }) {
			t.Errorf("no test follows the runbook %q", title)
		}
	}
}

// TestRunbooks follows each runbook as it is printed, and checks that the cluster works afterwards.
func TestRunbooks(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	setUp := map[string]func(*testing.T) *layout{"one machine": oneMachine, "three machines": threeMachines, "taken over": takenOver}
	for _, r := range runbookTests() {
		for i, name := range r.layouts {
			t.Run(r.title+"/"+name, func(t *testing.T) {
				if i > 0 {
					testcluster.OnlyInSoak(t)
				} else if name != "one machine" {
					testcluster.OnlyIfWide(t)
				}
				t.Parallel()
				l := setUp[name](t)
				r.follow(l)
				l.stillWorks()
			})
		}
	}
}

func (l *layout) addr(h *host) string { return h.ip + ":" + l.port }

// awaitStatus waits until the engine with a node ID has a status.
func (l *layout) awaitStatus(id, want string) {
	l.t.Helper()
	l.managers[0].prints("ctl node inspect --format '{{.Status.State}}' "+id, want)
}

func (l *layout) replaceManager() {
	steps, first, lost := l.steps("Replace a manager", 3), l.managers[0], l.managers[2]
	node := lost.node()
	lost.run("systemctl stop docker; systemctl stop holdfast")
	l.managers[2] = l.newHost()
	l.awaitStatus(node, "down")
	token := strings.TrimSpace(first.run(steps[0]))
	l.managers[2].run(fill(steps[1], "HOST", first.ip, "PORT", l.port, "m3", lost.name), token)
	first.run(fill(steps[2], "m3", lost.name, "m4", l.managers[2].name))
}

func (l *layout) forceNewCluster() {
	steps, first, before := l.steps("Recover from the loss of quorum", 3), l.managers[0], l.containers()
	l.lock()
	for _, m := range l.managers {
		m.prints(`grep -c '"locked": true' /var/lib/holdfast/data-keys.json`, "1")
	}
	for _, m := range l.managers {
		m.run(steps[0], l.unlockKey)
	}
	printed := first.run(steps[1], l.unlockKey, "y")
	first.says("ctl cluster unlock")
	first.run(advice(l.t, printed, "ctl cluster unlock"), l.unlockKey)
	first.says("managerd: ready")
	first.run(advice(l.t, printed, "systemctl"))
	for _, m := range l.managers[1:] {
		m.run(steps[2])
	}
	l.addManagers(printed)
	l.unchangedSince(before)
}

func (l *layout) unchangedSince(before string) {
	l.t.Helper()
	if l.allReady(); l.containers() != before {
		l.t.Errorf("the containers were\n%s\nand now are\n%s", before, l.containers())
	}
}

// loseManagers saves a backup, and then removes the state of all managers.
func (l *layout) loseManagers() {
	key, err := age.GenerateX25519Identity()
	if err == nil {
		err = os.WriteFile(filepath.Join(l.home, "key.txt"), []byte(key.String()), 0o600)
	}
	if err != nil {
		l.t.Fatal(err)
	}
	first := l.managers[0]
	first.run(fmt.Sprint("ctl cluster snapshot save --recipient ", key.Recipient(), " prod.backup"))
	first.run("ctl cluster snapshot inspect --identity-file key.txt prod.backup | grep " + l.addr(first))
	for _, m := range l.managers {
		m.run("systemctl disable --now holdfast\nrm -r /var/lib/holdfast")
	}
}

func (l *layout) restoreInPlace() {
	first, before := l.managers[0], l.containers()
	l.loseManagers()
	printed := first.run(l.steps("Restore a backup", 1)[0], "y")
	if !strings.Contains(printed, "will be at "+l.addr(first)) || strings.Contains(printed, "swarm leave") {
		l.t.Errorf("the restore has printed:\n%s", printed)
	}
	l.allReady() // before the other former addresses answer
	first.run(advice(l.t, printed, "systemctl"))
	l.addManagers(printed)
	l.unchangedSince(before)
}

// restoreElsewhere continues with one manager on a new machine. The former managers' machines keep their manager engines.
func (l *layout) restoreElsewhere() {
	former, before, next := l.addr(l.managers[0]), l.containers(), l.newHost()
	l.loseManagers()
	printed := next.run(fill(l.steps("Restore a backup", 1)[0], " prod.backup", " --advertise-remote-api "+l.addr(next)+" prod.backup"), "y")
	l.redirectWorkers(former, next)
	l.unchangedSince(before)
	next.run(advice(l.t, printed, "systemctl"))
	next.run("ctl node update --label-add kept=yes " + next.name)
	l.managers = slices.Insert(l.managers, 0, next)
}

func (l *layout) redirectWorkers(former string, to *host) {
	steps := l.steps("Redirect a worker", 2)
	old, port, _ := strings.Cut(former, ":")
	for _, w := range l.workers {
		w.run(fill(steps[0], "OLD", old, "NEW", to.ip, "PORT", port))
		w.prints(`docker info --format '{{range .Swarm.RemoteManagers}}{{.Addr}} {{end}}' | grep -o `+l.addr(to), l.addr(to))
		w.run(fill(steps[1], "OLD", old, "NEW", to.ip, "PORT", port))
	}
}

func (l *layout) moveAll() {
	former, olds := l.addr(l.managers[0]), map[*host]string{}
	for _, h := range l.hosts() {
		olds[h] = h.move()
	}
	l.changeAddresses(olds)
	first := l.managers[0]
	l.redirectWorkers(former, first)
	l.allReady()
	for _, w := range l.workers {
		first.run(fmt.Sprintf("ctl node update --addr %s %s 2>&1 | grep 'does not answer at %[1]s'", w.ip, first.name))
	}
	first.prints(fmt.Sprintf("ctl node update --addr %s %s 2>&1 >/dev/null", first.ip, first.name), "Updated node "+first.name+".")
}

// changeAddresses follows the runbook for hosts that had other addresses.
func (l *layout) changeAddresses(olds map[*host]string) {
	steps := l.steps("Change the address of a machine", 4)
	for _, h := range l.hosts() {
		h.run(fill(steps[0], "OLD", olds[h], "NEW", h.ip))
	}
	for _, m := range l.managers {
		m.run(steps[1])
	}
	for _, m := range l.managers[1:] {
		l.managers[0].prints(strings.TrimSpace(fill(steps[2], "NEW:PORT", l.addr(m), "m2", m.name))+" >/dev/null", "")
	}
	for _, h := range l.hosts() {
		h.run(steps[3])
	}
}

// rejoin locks the first engine out with a rotation that ends without it.
func (l *layout) rejoin() {
	steps, first := l.steps("Let an engine join again", 3), l.managers[0]
	node := first.node()
	first.stop(syscall.SIGTERM)
	l.awaitStatus(node, "down")
	first.run("ctl cluster ca --rotate --detach")
	first.prints("ctl cluster status 2>&1 | grep -o 'waiting for .*'", "waiting for "+first.name+" (down)")
	first.run("ctl cluster ca --force\nsystemctl start docker")
	first.run(steps[0] + steps[1] + fill(steps[2], "HOSTNAME", first.name))
}

func (l *layout) lock() {
	l.unlockKey = regexp.MustCompile(`SWMKEY-\S+`).FindString(l.managers[0].run("ctl cluster update --autolock"))
	l.managers[0].prints("ctl cluster status -o json | grep -o 'unlockKeyPending.*'", `unlockKeyPending": ""`)
}

func (l *layout) unlock() {
	steps := l.steps("Unlock the cluster", 2)
	l.managers[0].says("ctl cluster unlock")
	l.managers[0].run(steps[0], l.unlockKey)
	l.managers[0].prints("ctl node join-engine --manager 2>&1 | grep -o 'is locked'", "is locked")
	for _, m := range l.managers {
		m.unlock(func() { m.run(steps[1], l.unlockKey) })
	}
}

func (l *layout) upgrade() {
	steps, before := l.steps("Rolling upgrade", 3), l.containers()
	l.managers[0].run(steps[0])
	for _, m := range l.managers {
		m.run(steps[1])
	}
	l.managers[0].run(steps[2])
	l.unchangedSince(before)
}

func (l *layout) handBack() {
	before := l.containers()
	printed := l.managers[0].run("ctl cluster hand-back", "y")
	l.managers[0].prints("ctl service ls | grep -o '?/[0-9]*'", fmt.Sprint("?/", len(l.hosts())))
	for _, m := range l.managers {
		m.run(advice(l.t, printed, "systemctl"))
	}
	l.handedBack = true
	l.unchangedSince(before)
}
