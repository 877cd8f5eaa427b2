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
