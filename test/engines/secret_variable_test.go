package engines

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
)

// planted is a part of each secret in this test. Only a container may show it.
const planted = "pl4nted"

const secretVariableStack = `
version: "3.8"
services:
  db:
    image: app:1
    environment:
      GREETING: 'db://{{secret "password"}}@host'
    secrets: [password]
    deploy: {update_config: {monitor: 1s}}
secrets:
  password: {file: first}
`

// TestSecretVariables follows a variable through the life of its service, and then searches for its values.
func TestSecretVariables(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newExecSite(t, 3, defaultEngine())
	e := s.engines[0]
	e.must("tag", e.image(), "app:1")
	for name, text := range map[string]string{
		"first":     planted + " {{.Nope}} \"1\"\n",
		"second":    planted + " 2\r\n",
		"binary":    planted + "\x00",
		"stack.yml": secretVariableStack,
	} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const first, second = planted + ` \{\{\.Nope\}\} "1"`, planted + " 2"
	shows := func(service, value string) {
		t.Helper()
		s.eventually("ctl service exec "+service+" /app describe", 7, "0 / "+value+" <nil>\n")
	}

	s.expect("ctl secret create password first", 0, "")
	s.expect("ctl service create --name db --update-monitor 1s --rollback-monitor 1s --secret source=password,env=GREETING app:1", 0, "")
	shows("db", first)
	s.expect("ctl service run db -- describe", 7, "0 / "+first+" <nil>\n")
	s.expect("ctl service run -i db -- describe", 7, "0 / "+first+" <nil>\n")

	s.expect("ctl secret rotate password binary", 1, "cannot be the variable GREETING, because it has a NUL byte")
	s.expect("ctl secret rotate password second", 0, "")
	shows("db", second)
	s.expect("ctl service rollback db", 0, "")
	shows("db", first)

	s.expect("docker service update --detach --no-resolve-image --env-add A=1 --replicas 2 db", 0, "")
	s.eventually("ctl service inspect db", 0, `"state": "COMPLETED"`)
	shows("db.1", first)

	// Only the canary gets the new value.
	s.expect("ctl service update --update-canary 1 db && ctl secret rotate password second", 0, "promote")
	s.expect(describeSlots("db"), 7, "^0 / "+second+" <nil>\n0 / "+first)

	for _, deploy := range []string{"ctl stack deploy -c stack.yml ours", "docker stack deploy --resolve-image never -c stack.yml theirs"} {
		s.expect(deploy, 0, "")
	}
	shows("ours_db", "db://"+first+"@host")
	shows("theirs_db", "db://"+first+"@host")

	s.checkTaskOutlivesItsSecret()
	s.checkNothingShows(planted)
}

// describeSlots returns a command that prints the variable in two slots of a service, in the order of its values.
func describeSlots(service string) string {
	return "for slot in 1 2; do ctl service exec " + service + ".$slot /app describe 2>/dev/null; done | sort"
}

// checkTaskOutlivesItsSecret removes the secret of a running task, which a new leader then sends again.
func (s *execSite) checkTaskOutlivesItsSecret() {
	s.expect("ctl secret create doomed second", 0, "")
	s.expect("ctl service create --name old --replicas 2 --update-delay 1h --secret source=doomed,env=GREETING app:1", 0, "")
	s.expect("ctl service update --detach --secret-rm doomed old && ctl secret rm doomed", 0, "")
	awaitHalfUpdated := func() { s.eventually(describeSlots("old"), 7, "^0 /  <nil>\n0 / "+planted+" 2 ") }
	awaitHalfUpdated()
	containers := s.engines[0].must("ps", "--quiet", "--filter", "name=^old")

	s.killLeader()
	s.eventually("ctl service restart web", 0, "") // this needs a new session of the engine
	if now := s.engines[0].must("ps", "--quiet", "--filter", "name=^old"); now != containers {
		s.t.Errorf("the containers were %q, and are %q", containers, now)
	}
	awaitHalfUpdated()
}

// checkNothingShows searches the managers' answers, the whole history, and the managers' logs for a text.
func (s *execSite) checkNothingShows(text string) {
	const template = `\{\{secret \\+"password`
	container := strings.Fields(s.engines[0].must("ps", "--quiet", "--filter", "name=^db"))[0]

	for _, c := range []struct{ command, shows string }{
		{"ctl watch --from 1 --previous --timeout 3s -o json", template},
		{"ctl diff --from 0 --status; ctl service diff old", "GREETING"},
		{"ctl service ls -o json; ctl task ls -o json; ctl secret ls -o json", template},
		{"ctl service history db; ctl service why db; ctl service ps db", `db\.1`},
		{"ctl release ls -o json; ctl stack diff -c stack.yml theirs", "ours"},
		{"docker service inspect $(docker service ls --quiet)", template},
		{"docker inspect $(docker service ps --quiet db old)", template},
		{"docker container inspect " + container, template},
		{"docker events --since 1h --until 1s", "service update"},
		{"ctl cluster support --cpu-profile 0 support.tgz && tar -xzOf support.tgz", "holdfast_"},
		{"cat audit?", "describe"},
	} {
		_, out := s.sh(c.command)
		if strings.Contains(out, text) {
			s.t.Errorf("%s shows a secret", c.command)
		}
		if !regexp.MustCompile(c.shows).MatchString(out) {
			s.t.Errorf("%s does not show %s, but: %.2000s", c.command, c.shows, out)
		}
	}

	for i, p := range s.processes {
		if strings.Contains(p.Stdout()+p.Stderr(), text) {
			s.t.Errorf("the log of manager %d shows a secret", i)
		}
	}
}
