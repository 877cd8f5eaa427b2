package dockerapi_test

import (
	"os/exec"
	"regexp"
	"testing"

	"holdfast/internal/testinput"
	"holdfast/manager"
)

// TestReplay sends the requests that were recorded with a stock engine to new clusters, and compares the answers.
func TestReplay(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	differ := map[string]string{
		"edges raw/008": "lists services that were made before the recording",
		"edges raw/014": "the same",
		"edges raw/015": "the same",
		"edges raw/093": "lists a manager that has labels, and is an engine",
		"edges raw/115": "lists a network that was made before the recording",
		"edges raw/122": "asks for the events until the day of the recording",
	}
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			script := testinput.Path(t, "docker-api", "replay.py")
			f := start(t, manager.Config{})
			if role == "follower" {
				f = f.follower()
			}
			for _, file := range []string{"filters", "edges"} {
				out := string(must(exec.Command("python3", script, f.socket, testinput.Path(t, "docker-api", file+".jsonl")).Output()))
				t.Logf("%s:\n%s", file, out)
				for _, id := range regexp.MustCompile(`(?m)^raw/\d+`).FindAllString(out, -1) {
					if differ[file+" "+id] == "" {
						t.Errorf("%s %s differs", file, id)
					}
				}
			}
		})
	}
}
