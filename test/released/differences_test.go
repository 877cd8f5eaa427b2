package released

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// difference is a result that may differ from that of some releases.
type difference struct {
	corrects string // the wrong result
	manual   string // the words with which the upgrade notes tell users about it

	// It must occur in each of these scripts of each of these releases.
	releases, scripts []string
	command           string // how the arguments of ctl begin
	what              string // a regular expression for finding.what
	obsolete          string // a set-up line that waits for the wrong result, and that today's run therefore leaves out
}

// differences returns all allowed differences. Add one only if the earlier result was wrong. Otherwise, restore that result.
func differences() []difference {
	return []difference{
		{
			corrects: "a variable that was empty in the file got the deployer's value, and each new value made a release",
			manual:   "an empty variable stays empty",
			releases: []string{"0.6.0"}, scripts: []string{"passed"},
			what: `^(release new\.2|(service new_web:|output)\.(spec\.task\.container\.env\[1\]|meta\.(changes|generation)|previousSpec.*))$`,
		},
		{
			corrects: "a rollback returned to a release that had never succeeded, with an image that had already failed",
			manual:   "no longer returns to a release that was replaced while it was pending",
			releases: []string{"0.2.0", "0.3.0", "0.4.0", "0.5.0"}, scripts: []string{"release"},
			command: "stack rollback --yes", what: `^(exit code|release shop\.7|service shop_web:\.spec\..*)$`, obsolete: "outcome shop.7 no luck",
		},
		{
			corrects: "without controllers, a rollback marked the deployed release as aborted, so that the next rollback was refused",
			manual:   "marked the deployed release as aborted, and refused the next rollback",
			releases: []string{"0.5.0"}, scripts: []string{"deprecated", "digests_stack", "outcomes", "volume"},
			command: "stack rollback", what: `^release shop\.2:\.(aborted|meta\.changes|meta\.generation)$`,
		},
		{
			corrects: "deploying a failed release again raised forceUpdate, so that its paused update began anew instead of resuming",
			manual:   "Deploying a failed release again resumes its update",
			releases: []string{"0.2.0", "0.3.0"}, scripts: []string{"release"},
			command: "stack deploy --detach", what: `^service shop_web:\.spec\.task\.forceUpdate$`,
		},
		{
			corrects: "a secret with a driver, which Swarm accepts, was refused",
			manual:   "cluster volumes and secret drivers",
			releases: []string{"0.3.0"}, scripts: []string{"docker"},
			command: "secret create -d vault", what: `^(exit code|secret key)$`,
		},
		{
			corrects: "the history did not record which version a rollback had restored; its list of changed fields now includes that record",
			manual:   "the outcomes of earlier versions",
			releases: []string{"0.3.0"}, scripts: []string{"spellings"},
			command: "service history -o json", what: `^output\[2\]\.fields$`,
		},
		{
			corrects: "the promotion of an engine, which Swarm accepts, was refused",
			manual:   "manager engines and the hand-back",
			releases: []string{"0.2.0"}, scripts: []string{"docker"},
			command: "node update --role manager", what: `^(exit code|node engine:\.spec\.desiredRole)$`,
		},
	}
}

// differencesIn returns the differences that one script of a release must show.
func differencesIn(release, script string) []difference {
	return slices.DeleteFunc(differences(), func(d difference) bool {
		return !slices.Contains(d.releases, release) || !slices.Contains(d.scripts, script)
	})
}

func (d difference) covers(f finding) bool {
	return strings.HasPrefix(f.command.text, d.command) && regexp.MustCompile(d.what).MatchString(f.what)
}

func TestDifferencesAreInTheManual(t *testing.T) {
	var notes string
	for _, page := range []string{"operate/upgrade.md", "reference/earlier-releases.md", "../CHANGELOG.md"} {
		text, err := os.ReadFile("../../docs/" + page)
		check(t, err)
		notes += strings.Join(strings.Fields(string(text)), " ")
	}
	for _, d := range differences() {
		if d.corrects == "" || d.manual == "" || !strings.Contains(notes, d.manual) {
			t.Errorf("the upgrade notes do not say %q, for the difference that corrects %q", d.manual, d.corrects)
		}
	}
}
