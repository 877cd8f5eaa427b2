package typed

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/client"
	"holdfast/errkind"
	"holdfast/test/managertest"
)

// bubbleTable returns a table of a manager that runs in the test's bubble.
func bubbleTable(t *testing.T) (*managertest.Manager, *Table[string]) {
	t.Helper()
	m := managertest.New(t)
	c, err := client.New(client.Options{Endpoints: []string{"unix:///m"}, Dial: m.Dial})
	same(t, err, nil)
	t.Cleanup(func() { same(t, c.Close(), nil) })

	table, err := Open[string](t.Context(), c, "widget")
	if err != nil {
		t.Fatal(err)
	}
	return m, table
}

// waitForBlue starts Wait and WaitGone for the item a, and returns when they are waiting.
func waitForBlue(ctx context.Context, table *Table[string]) (ready, gone chan error) {
	ready, gone = make(chan error, 1), make(chan error, 1)
	go func() {
		item, err := table.Wait(ctx, "A", func(item Item[string]) bool { return item.Value == "blue" })
		if err == nil && item.Value != "blue" {
			err = errors.New("it has returned another state")
		}
		ready <- err
	}()
	go func() { gone <- table.WaitGone(ctx, "A") }()
	synctest.Wait()
	return ready, gone
}

func TestWaitOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		m, table := bubbleTable(t)
		same(t, table.Create(ctx, Item[string]{Name: "a", Value: "red"}), nil)
		ready, gone := waitForBlue(ctx, table)

		m.Stop()
		time.Sleep(time.Minute)
		m.Start()
		time.Sleep(time.Minute)
		same(t, len(ready), 0)

		same(t, table.Put(ctx, Item[string]{Name: "a", Value: "blue"}), nil)
		same(t, <-ready, nil)
		same(t, len(gone), 0)
		same(t, table.Delete(ctx, "a"), nil)
		same(t, <-gone, nil)
	})
}

func TestWaitIgnoresANamesake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, table := bubbleTable(t)
		same(t, table.Create(t.Context(), Item[string]{Name: "a", Value: "red"}), nil)
		ready, gone := waitForBlue(t.Context(), table)

		same(t, Atomically(t.Context(), table.c, func(ctx context.Context) error {
			return errors.Join(table.Delete(ctx, "a"), table.Create(ctx, Item[string]{Name: "a", Value: "blue"}))
		}), nil)
		same(t, errkind.Of(<-ready), errkind.NotFound)
		same(t, <-gone, nil)
	})
}

func TestWaitFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, table := bubbleTable(t)

		ready, gone := waitForBlue(ctx, table)
		same(t, errkind.Of(<-ready), errkind.NotFound)
		same(t, <-gone, nil)
		same(t, errkind.Of(table.WaitGone(ctx, "")), errkind.Invalid)
		same(t, errkind.Of(Atomically(ctx, table.c, func(ctx context.Context) error { return table.WaitGone(ctx, "a") })), errkind.Invalid)

		numbers, err := Open[int](ctx, table.c, "widget")
		same(t, errors.Join(err, numbers.Create(ctx, Item[int]{Name: "a"})), nil)
		ready, gone = waitForBlue(ctx, table)
		same(t, errkind.Of(<-ready), errkind.Invalid)
		same(t, errkind.Of(<-gone), errkind.DeadlineReached)
	})
}

func TestCandidateLogsAnOutage(t *testing.T) {
	log := captureLog(t)
	synctest.Test(t, func(t *testing.T) {
		m, table := bubbleTable(t)
		leaders, err := Open[string](t.Context(), table.c, "leader")
		same(t, errors.Join(err, leaders.Create(t.Context(), Item[string]{Name: "taken"})), nil)
		m.Stop()

		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error)
		go func() {
			result <- Lead(ctx, table.c, "taken", time.Minute, func(context.Context) error { return errors.New("it leads") })
		}()

		// The first outage keeps the candidate from opening the table, and the second one breaks its watch.
		for outage := range 2 {
			m.Stop()
			time.Sleep(time.Minute)
			same(t, log.count("gets no answer from the managers"), outage+1)
			same(t, log.count("has reached the managers"), outage)

			m.Start()
			time.Sleep(time.Minute)
			same(t, log.count("gets no answer from the managers"), outage+1)
			same(t, log.count("has reached the managers"), outage+1)
		}
		cancel()
		same(t, errkind.Of(<-result), errkind.Canceled)
	})
}
