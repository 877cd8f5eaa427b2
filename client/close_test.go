package client_test

import (
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/client"
	"holdfast/errkind"
)

// A manager may still commit the writes that it has received.
func TestCloseLeavesSentWritesOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		f := newFake(t, abc(), func(*manager, received) (any, error) { <-release; return created("x"), nil })
		c := f.client(t, client.Options{})
		write, read := make(chan error), make(chan error)
		go func() { _, err := c.Control().CreateService(t.Context(), &api.CreateServiceRequest{}); write <- err }()
		go func() { _, err := c.Control().GetService(t.Context(), &api.GetServiceRequest{}); read <- err }()
		synctest.Wait()
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		_, unsent := c.Control().CreateService(t.Context(), &api.CreateServiceRequest{})
		got := [...]errkind.Kind{errkind.Of(<-write), errkind.Of(<-read), errkind.Of(unsent)}
		if want := [...]errkind.Kind{errkind.UnknownOutcome, errkind.Canceled, errkind.Canceled}; got != want {
			t.Errorf("a sent write, a read and a later write failed with %v, want %v", got, want)
		}
	})
}
