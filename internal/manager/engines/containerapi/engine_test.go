package containerapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/api"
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

func TestInspectionHasNoSecretValue(t *testing.T) {
	c := &api.ContainerSpec{Env: []string{"A=1", `KEY=x{{secret "key"}}`}}
	const described = `{"Config":{"Env":["A=1","KEY=xhunter2","PATH=/bin"],"Later":1e400},"Id":"abc"}`
	const want = `{"Config":{"Env":["A=1","KEY=x{{secret \"key\"}}","PATH=/bin"],"Later":1e400},"Id":"abc"}`
	if got, err := withoutSecretValues([]byte(described), c, mask{}); err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}

	for _, broken := range []string{described[:40], "null", `{"Config":null}`, `{"Config":{"Env":"KEY=hunter2"}}`} {
		if got, err := withoutSecretValues([]byte(broken), c, mask{}); err == nil {
			t.Errorf("%s is passed on as %s", broken, got)
		}
	}
}
