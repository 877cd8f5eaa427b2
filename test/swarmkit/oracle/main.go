// Command oracle plays the scenarios of test/differential against SwarmKit's own store, control API, allocator, orchestrators, constraint
// enforcer, task reaper and scheduler. For each list of steps on standard input, it writes a result to standard output, both as JSON.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/moby/swarmkit/v2/log"

	"holdfast/test/differential/world"
)

// main runs a test, because only tests can have virtual time.
func main() {
	log.L.Logger.SetOutput(io.Discard)
	testing.Main(regexp.MatchString, []testing.InternalTest{{Name: "Oracle", F: serve}}, nil, nil)
}

func serve(t *testing.T) {
	for in := json.NewDecoder(os.Stdin); in.More(); {
		var steps []world.Step
		must(in.Decode(&steps))
		play(t, steps)
	}
}

func play(t *testing.T, steps []world.Step) {
	var answered atomic.Bool
	defer func() {
		// SwarmKit does not end all of its goroutines, which synctest reports as a deadlock.
		if p := recover(); p != nil && (!answered.Load() || !strings.HasPrefix(fmt.Sprint(p), "deadlock")) {
			panic(p)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		m := newManagers(t)
		must(json.NewEncoder(os.Stdout).Encode(world.Play(steps, m)))
		answered.Store(true)
		m.resign()
		// The allocator ends its watch only after Stop has returned. If the store closed first, each would wait for the other.
		synctest.Wait()
		must(m.store.Close())
	})
}

// must ends the program after an error, on whichever goroutine.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
