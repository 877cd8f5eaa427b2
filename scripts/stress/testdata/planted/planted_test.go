// Package planted has one flaky test for each search. These tests pass when they are merely repeated.
package planted

import (
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/internal/model/id"
)

var prepared bool

func TestOrderFirst(*testing.T) { prepared = true }

func TestOrderSecond(t *testing.T) {
	if !prepared {
		t.Error("this test needs the one before it")
	}
}

// One of 700,000 real IDs begins with this word. The test needs two, so that it does not make the control itself flaky.
func TestWord(t *testing.T) {
	if strings.HasPrefix(id.New(), "cafe") && strings.HasPrefix(id.New(), "cafe") {
		t.Error("the IDs begin with the word")
	}
}

// With one processor, a goroutine that does not block keeps running for 10 ms. The test relies on that.
func TestRace(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		runtime.Gosched() // starts a new time slice
		order := make(chan int, 2)
		go func() { order <- 2 }()
		order <- 1
		if <-order != 1 {
			t.Error("the new goroutine was faster")
		}
	})
}
