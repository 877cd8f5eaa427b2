package containerapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// answers is an engine that gives the same answer to every request.
type answers string

func (a answers) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(string(a)))}, nil
}

func TestLocalContainerMustBelongToTheTask(t *testing.T) {
	e := engine{transport: answers(`{"Config": {"Labels": {"com.docker.swarm.task.id": "own"}}}`)}
	if !e.runsTask(t.Context(), "own") || e.runsTask(t.Context(), "other") {
		t.Error("the task's label does not decide")
	}
}

func TestOutputThatEndsBeforeTheCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := engine{transport: answers(`{"Running": true}`)}
		if exit, err := e.awaitExit(t.Context(), "", true); err != nil || !exit.Detached {
			t.Errorf("in a terminal: got %v, %v", exit, err)
		}
		if exit, err := e.awaitExit(t.Context(), "", false); !errkind.Is(err, errkind.UnknownOutcome) {
			t.Errorf("without a terminal: got %v, %v", exit, err)
		}
	})
}

type refusing struct{ caller }

func (refusing) Recv() (*holdfast.ContainerRequest, error) { return nil, io.ErrShortBuffer }

func TestRefusedInputEndsTheCall(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	peer := &stream{raw: refusing{}, carried: func(string, int) {}, abort: cancel}
	if _, err := io.ReadAll(peer.input()); err == nil || !errors.Is(context.Cause(ctx), io.ErrShortBuffer) {
		t.Errorf("the input ends with %v, and the call with %v", err, context.Cause(ctx))
	}
}
