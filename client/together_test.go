package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

// crowd is 20 writes at once. Managers answer the first few only after release.
type crowd struct {
	*fake
	t       *testing.T
	release chan struct{}
	replies [20]string
	errs    [20]error
}

// newCrowd makes the writes. send answers calls with several of them.
func newCrowd(t *testing.T, send func(*manager, *holdfast.SendRequest) (any, error)) *crowd {
	c := &crowd{t: t, release: make(chan struct{})}
	c.fake = newFake(t, []string{"a", "b"}, func(m *manager, r received) (any, error) {
		if together, ok := r.request.(*holdfast.SendRequest); ok {
			return send(m, together)
		}
		<-c.release
		return created(nameIn(r.request)), nil
	})
	return c
}

func nameIn(request any) string { return request.(*api.CreateServiceRequest).Spec.Annotations.Name }

// start starts the writes, and returns once they are on their way or wait. Each has a message, and ctx may have others.
func (c *crowd) start(ctxOf func(i int) context.Context) {
	cl := c.client(c.t, client.Options{Endpoints: []string{"unix:///a", "unix:///b"}})
	for i := range c.replies {
		go func() {
			ctx := client.WithMessage(ctxOf(i), fmt.Sprint("reason ", i))
			spec := &api.ServiceSpec{Annotations: api.Annotations{Name: fmt.Sprint("s", i)}}
			reply, err := cl.Control().CreateService(ctx, &api.CreateServiceRequest{Spec: spec})
			c.replies[i], c.errs[i] = reply.GetService().GetID(), err
		}()
		synctest.Wait()
	}
	if n := len(c.received("CreateService")); n == 0 || n > 5 || len(c.received("Send")) > 0 {
		c.t.Fatalf("%d of the first writes were sent, and %d together", n, len(c.received("Send")))
	}
}

// carry answers a call with the reply of each write, whose name is that of the service.
func carry(t *testing.T, r *holdfast.SendRequest) *holdfast.SendResponse {
	resp := &holdfast.SendResponse{}
	for _, w := range r.Writes {
		var request api.CreateServiceRequest
		if err := request.Unmarshal(w.Request); err != nil {
			t.Error(err)
		}
		name := nameIn(&request)
		if w.Method != api.Control_CreateService_FullMethodName || wire.UnescapeText(w.Message) != "reason "+name[1:] {
			t.Errorf("%s: %s, because of %q", name, w.Method, w.Message)
		}
		reply, err := created(name).Marshal()
		if err != nil {
			t.Error(err)
		}
		resp.Results = append(resp.Results, holdfast.WriteResult{Reply: reply})
	}
	return resp
}

func background(int) context.Context { return context.Background() }

// Writes that are made at the same time go together. Each has its own request ID, its own reply and its own error.
func TestWritesGoTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ids := map[string]bool{}
		c := newCrowd(t, func(_ *manager, r *holdfast.SendRequest) (any, error) {
			for _, w := range r.Writes {
				ids[w.RequestID] = true
			}
			resp := carry(t, r)
			last := &resp.Results[len(resp.Results)-1]
			*last = holdfast.WriteResult{}
			last.Reason, last.Error, last.Details = errkind.Info(errkind.New(errkind.Exists, "is there").On("service", "x"))
			return resp, nil
		})
		c.start(background)
		close(c.release)
		synctest.Wait()
		for i, err := range c.errs[:19] {
			if err != nil || c.replies[i] != fmt.Sprint("s", i) {
				t.Errorf("write %d: %q, %v", i, c.replies[i], err)
			}
		}
		if err := c.errs[19]; !errkind.Is(err, errkind.Exists) || !strings.Contains(err.Error(), "is there") {
			t.Errorf("the last write: %v", err)
		}
		if sent := c.received("Send"); len(sent) != 1 || len(ids) != 20-len(c.received("CreateService")) || ids[""] {
			t.Errorf("%d calls with %d request IDs", len(sent), len(ids))
		}
	})
}

// If a call with several writes fails, each is sent alone, with the request ID that it had.
func TestWritesAfterAFailureTogether(t *testing.T) {
	for name, fail := range map[string]func(m *manager, r *holdfast.SendRequest) (any, error){
		"refused": func(*manager, *holdfast.SendRequest) (any, error) {
			return nil, errkind.New(errkind.Limit, "too large")
		},
		"each refused": func(_ *manager, r *holdfast.SendRequest) (any, error) {
			resp := &holdfast.SendResponse{Results: make([]holdfast.WriteResult, len(r.Writes))}
			for i := range resp.Results {
				resp.Results[i].Alone, resp.Results[i].Reason = true, "INVALID"
			}
			return resp, nil
		},
		"broken": func(m *manager, _ *holdfast.SendRequest) (any, error) {
			m.kill()
			return nil, errkind.New(errkind.Internal, "does not arrive")
		},
		"no leader": func(*manager, *holdfast.SendRequest) (any, error) {
			return nil, errkind.New(errkind.NoLeader, "an election")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var together, alone []string
				c := newCrowd(t, func(m *manager, r *holdfast.SendRequest) (any, error) {
					for _, w := range r.Writes {
						together = append(together, w.RequestID)
					}
					return fail(m, r)
				})
				c.start(background)
				first := len(c.received("CreateService"))
				close(c.release)
				time.Sleep(time.Second) // for the retries
				synctest.Wait()
				for i, err := range c.errs {
					if err != nil || c.replies[i] != fmt.Sprint("s", i) {
						t.Errorf("write %d: %q, %v", i, c.replies[i], err)
					}
				}
				for _, r := range c.received("CreateService")[first:] {
					if slices.Contains(together, r.requestID) { // a broken connection also ends writes that were sent alone before
						alone = append(alone, r.requestID)
					}
				}
				slices.Sort(together)
				slices.Sort(alone)
				if !slices.Equal(together, alone) {
					t.Errorf("together %q\nalone %q", together, alone)
				}
			})
		})
	}
}

// A caller that gives up does not wait for the others, and does not stop them. Its write may be done if it was sent.
func TestGivingUpTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := make(chan struct{})
		c := newCrowd(t, func(_ *manager, r *holdfast.SendRequest) (any, error) {
			<-answer
			return carry(t, r), nil
		})
		unsent, cancelUnsent := context.WithCancel(t.Context())
		sent, cancelSent := context.WithCancel(t.Context())
		c.start(func(i int) context.Context {
			switch i {
			case 18:
				return unsent
			case 19:
				return sent
			}
			return t.Context()
		})
		cancelUnsent()
		synctest.Wait()
		if !errkind.Is(c.errs[18], errkind.Canceled) {
			t.Errorf("given up before it was sent: %v", c.errs[18])
		}
		close(c.release)
		synctest.Wait()
		cancelSent()
		synctest.Wait()
		if !errkind.Is(c.errs[19], errkind.UnknownOutcome) {
			t.Errorf("given up after it was sent: %v", c.errs[19])
		}
		close(answer)
		synctest.Wait()
		for i, err := range c.errs[:18] {
			if err != nil || c.replies[i] != fmt.Sprint("s", i) {
				t.Errorf("write %d: %q, %v", i, c.replies[i], err)
			}
		}
	})
}

func TestManyWritesDoNotWaitForThoseOnTheirWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, []string{"a"}, func(*manager, received) (any, error) {
			time.Sleep(time.Minute)
			return nil, errkind.New(errkind.Exists, "is there")
		})
		cl := f.client(t, client.Options{Endpoints: []string{"unix:///a"}})
		for range 200 {
			go cl.Control().CreateService(t.Context(), &api.CreateServiceRequest{}) //nolint:errcheck // only the calls matter
			synctest.Wait()
		}
		var sizes []int
		for _, call := range f.received("Send") {
			sizes = append(sizes, len(call.request.(*holdfast.SendRequest).Writes))
		}
		if want := []int{32, 36, 72}; !slices.Equal(sizes, want) {
			t.Errorf("calls with %v writes are on their way, want %v", sizes, want)
		}
		time.Sleep(time.Hour)
	})
}

// A manager's client of itself makes writes for several callers. It batches the writes of each, and never those of two.
func TestSendersHaveTheirOwnBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t, func(_ *manager, r *holdfast.SendRequest) (any, error) { return carry(t, r), nil })
		cl := c.client(t, client.Options{Endpoints: []string{"unix:///a"}})
		senders := []string{"even", "odd"}
		for i := range c.replies {
			go func() {
				name := senders[i%2]
				ctx := wire.WithSender(metadata.AppendToOutgoingContext(t.Context(), wire.CallerName, name), name)
				spec := &api.ServiceSpec{Annotations: api.Annotations{Name: fmt.Sprint("s", i)}}
				_, c.errs[i] = cl.Control().CreateService(client.WithMessage(ctx, fmt.Sprint("reason ", i)), &api.CreateServiceRequest{Spec: spec})
			}()
			synctest.Wait()
		}
		close(c.release)
		synctest.Wait()
		batches := c.received("Send")
		if err := errors.Join(c.errs[:]...); err != nil || len(batches) != len(senders) {
			t.Fatalf("%d batches: %v", len(batches), err)
		}
		for _, batch := range batches {
			for _, w := range batch.request.(*holdfast.SendRequest).Writes {
				if i, err := strconv.Atoi(strings.TrimPrefix(w.Message, "reason ")); err != nil || batch.caller != senders[i%2] {
					t.Errorf("the write with %q was sent in the name of %q", w.Message, batch.caller)
				}
			}
		}
	})
}
