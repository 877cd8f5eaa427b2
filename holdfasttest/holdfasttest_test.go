package holdfasttest_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/client/typed"
	"holdfast/holdfasttest"
	"holdfast/manager"
)

func TestEachClusterIsNew(t *testing.T) {
	for range 2 {
		numbers, err := typed.Open[int](t.Context(), holdfasttest.New(t), "number")
		if err != nil {
			t.Fatal(err)
		}
		if err := numbers.Create(t.Context(), typed.Item[int]{Name: "one", Value: 1}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestNothingOutlivesTheTest(t *testing.T) {
	var m *manager.Running
	if !t.Run(strings.Repeat("a long name ", 20), func(t *testing.T) { m = holdfasttest.Start(t, manager.Config{}) }) {
		return
	}
	select {
	case <-m.Done():
	default:
		t.Error("the manager still runs")
	}
	if _, err := os.Stat(filepath.Dir(m.Control)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the state directory remains: %v", err)
	}
}

func TestClusterOutlastsEachLeader(t *testing.T) {
	cluster := holdfasttest.NewCluster(t)
	numbers, err := typed.Open[int](t.Context(), cluster.Client(), "number")
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"one", "two"} {
		leader := cluster.Leader()
		cluster.Stop(leader)
		if err := numbers.Create(t.Context(), typed.Item[int]{Name: name}); err != nil || cluster.Leader() == leader {
			t.Fatalf("without the leader %d: %v", leader, err)
		}

		cluster.Start(leader)
		returned, err := typed.Open[int](t.Context(), cluster.Client(leader), "number")
		if err == nil {
			_, err = returned.Get(t.Context(), name)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
