package objectapi_test

import (
	"context"
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager/state"
)

func putOf(r *api.Resource) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Put{Put: &holdfast.Put{Resource: r}}}
}

func TestPutIsChecked(t *testing.T) {
	f := withKinds(t, "widget")
	marked := resource("widget", "marked", "1")
	marked.Finalizers = []string{"cleanup"}
	f.txn(remove(resources, f.add(marked).ID))
	f.add(resource("widget", "old", "1"))

	const path = "operations[0].put"
	for name, c := range map[string]struct {
		operations []*holdfast.Operation
		kind       errkind.Kind
		field      string
	}{
		"no resource":       {[]*holdfast.Operation{putOf(nil)}, errkind.Invalid, path + ".resource"},
		"no kind":           {[]*holdfast.Operation{putOf(resource("", "old", "1"))}, errkind.Invalid, path + ".resource.kind"},
		"no name":           {[]*holdfast.Operation{putOf(resource("widget", "", "1"))}, errkind.Invalid, path + ".resource.annotations.name"},
		"an unknown kind":   {[]*holdfast.Operation{putOf(resource("paint", "a", "1"))}, errkind.Invalid, path + ".resource.kind"},
		"a bad new value":   {[]*holdfast.Operation{putOf(resource("widget", "new", "{"))}, errkind.Invalid, path + ".resource.payload"},
		"a bad replacement": {[]*holdfast.Operation{putOf(resource("widget", "old", "{"))}, errkind.Invalid, path + ".resource.payload"},
		"a marked resource": {[]*holdfast.Operation{putOf(resource("widget", "marked", "2"))}, errkind.Refused, path},
		"another operation": {
			[]*holdfast.Operation{create(resource("widget", "a", "1")), putOf(resource("widget", "b", "1"))}, errkind.Invalid, "operations[1].put",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := f.Txn(t.Context(), &holdfast.TxnRequest{Operations: c.operations})
			wantError(t, err, c.kind, c.field, "")
		})
	}
}

// attemptsOf returns a function that makes an attempt of one request with a put.
func (f *fixture) attemptsOf(value string) func(isRetry bool) (*holdfast.TxnResponse, error) {
	revision := f.store.Root().Revision()
	request := state.Request{ID: wire.FormatRequestID(revision, fmt.Sprintf("%016s", value)), Digest: []byte(value)}
	operation := putOf(resource("widget", "a", value))
	operation.GetPut().FirstAttemptOnly = true
	return func(isRetry bool) (*holdfast.TxnResponse, error) {
		request.IsRetry = isRetry
		return f.Txn(state.WithRequest(context.Background(), request), &holdfast.TxnRequest{Operations: []*holdfast.Operation{operation}})
	}
}

func TestRetriedPutGetsTheFirstOutcome(t *testing.T) {
	f := withKinds(t, "widget")
	for _, value := range []string{"1", "2"} { // a create, and an update
		attempt := f.attemptsOf(value)
		first, err := attempt(false)
		if err != nil {
			t.Fatal(err)
		}
		f.txn(putOf(resource("widget", "A", "9")))

		if again, err := attempt(true); err != nil || !again.Equal(first) {
			t.Errorf("the retry gets %v, %v; want %v", again, err, first)
		}
	}
}

// The first attempt arrives after its retry has been answered, and after another write.
func TestLatePutChangesNothing(t *testing.T) {
	for value, isAccepted := range map[string]bool{"1": true, "2": false} {
		f := withKinds(t, "widget")
		f.add(resource("widget", "a", "1"))
		attempt := f.attemptsOf(value)
		if _, err := attempt(true); (err == nil) != isAccepted {
			t.Errorf("the retry with the value %s: %v", value, err)
		}
		f.txn(putOf(resource("widget", "a", "3")))

		_, err := attempt(false)
		wantError(t, err, errkind.OutOfSequence, "operations[0].put", "a late attempt")
		if _, err := f.attemptsOf("4")(false); err != nil {
			t.Errorf("a new request: %v", err)
		}
	}
}
