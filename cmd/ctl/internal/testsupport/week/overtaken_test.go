package week

import (
	"fmt"
	"testing"
	"time"
)

// A command that deploys an image succeeds only if that image stays up, whatever somebody else changes meanwhile.
func TestOvertakenCommandsFail(t *testing.T) {
	for _, line := range []string{"service update --image %s shop_web", "service update --replicas 4 --image %s shop_web", "stack deploy"} {
		for _, other := range []string{"--image %s", "--env-add A=1", "--force"} {
			t.Run(line+" "+other, func(t *testing.T) {
				t.Parallel()
				after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
					w.file.web = w.build("web", good)
					command, stdin := "stack deploy -c - shop", w.compose()
					if line != "stack deploy" {
						command, stdin = fmt.Sprintf(line, w.file.web), ""
					}
					flags, overwrites := other, other == "--image %s"
					if overwrites {
						flags = fmt.Sprintf(other, w.build("web", good))
					}
					done := make(chan outcome)
					go func() { done <- w.ctl(command, stdin) }()
					time.Sleep(2 * time.Second)
					w.ctl("service update -d "+flags+" shop_web", "")
					if o := <-done; (o.code != 0) != overwrites {
						t.Errorf("exit code %d:\n%s", o.code, o.output)
					}
				})
			})
		}
	}
}
