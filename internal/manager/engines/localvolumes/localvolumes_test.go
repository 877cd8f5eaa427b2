package localvolumes

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/containerapi"
	"holdfast/internal/manager/rules/copies"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestEndOfArchiveIsWithheld(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for _, size := range []int{0, 1, tailBytes, tailBytes + 1, copyBuffer - 1, copyBuffer, copyBuffer + 1, 2*copyBuffer - tailBytes, 1 << 20} {
		archive := make([]byte, size)
		random.Read(archive) //nolint:errcheck,gosec // it never fails

		for _, refusal := range []error{nil, errors.New("the hold is lost")} {
			from := iotest.DataErrReader(iotest.HalfReader(bytes.NewReader(archive)))
			got, err := io.ReadAll(&withheld{from: from, confirm: func() error { return refusal }})
			isWhole, lacksEnd := bytes.Equal(got, archive), bytes.HasPrefix(archive, got) && len(got) <= max(0, size-tailBytes)
			if !errors.Is(err, refusal) || (refusal == nil && !isWhole) || (refusal != nil && !lacksEnd) {
				t.Errorf("%d bytes with %v: got %d and %v", size, refusal, len(got), err)
			}
		}
	}
}

// deafCaller never reads.
type deafCaller struct {
	containerapi.Caller
	gone <-chan struct{}
}

func (c deafCaller) Send(*holdfast.ContainerResponse) error {
	<-c.gone
	return io.ErrClosedPipe
}

func TestStalledCopyIsAborted(t *testing.T) {
	for name, c := range map[string]struct {
		holdsTasks, hasEnded bool
		want                 time.Duration
	}{
		"a reader that pauses":       {holdsTasks: true, want: stallLimit},
		"a target that is verifying": {holdsTasks: true, hasEnded: true, want: verifyLimit},
		"a copy that stops nothing":  {want: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			limited, cancel := context.WithTimeout(t.Context(), time.Hour+10*time.Minute)
			defer cancel()
			ctx, abort := context.WithCancelCause(limited)
			var m meter
			f := &flow{from: strings.NewReader("0123456789"), holdsTasks: c.holdsTasks}
			defer m.follow(f)()
			go m.watch(ctx, deafCaller{gone: ctx.Done()}, abort)

			for range 10 {
				time.Sleep(stallLimit - 2*progressInterval)
				f.Read(make([]byte, 1)) //nolint:errcheck,gosec // it has ten bytes
			}
			f.hasEnded.Store(c.hasEnded)
			began := time.Now()
			<-ctx.Done()
			if took := time.Since(began); took < c.want || took > c.want+time.Minute/2 {
				t.Errorf("%s: aborted after %v, want %v", name, took, c.want)
			}
		})
	}
}

func TestHoldOutlastsOnlyAnElection(t *testing.T) {
	for outage, survives := range map[time.Duration]bool{copies.HoldLifetime / 2: true, 2 * copies.HoldLifetime: false} {
		synctest.Test(t, func(t *testing.T) {
			began, requests := time.Now(), map[string]bool{}
			h := &hold{id: "h", sources: []holdfast.NodeVolume{{NodeID: "a", Name: "data"}}, cfg: Config{
				Root: storetest.NewLeader(t, "m", store.Options{Clock: time.Now}).Auto(true).Store.Root,
				Change: func(_ context.Context, c *holdfast.CopiesChange) (*holdfast.MovePlan, error) {
					if time.Since(began) >= outage {
						return &holdfast.MovePlan{}, nil
					}
					requests[c.RequestID] = true
					return nil, errkind.New(errkind.NoLeader, "there is none")
				},
			}}

			life, end := context.WithTimeout(t.Context(), time.Hour)
			defer end()
			ctx, abort := context.WithCancelCause(t.Context())
			h.keep(life, abort)
			if (ctx.Err() == nil) != survives || (survives && len(requests) != 1) {
				t.Errorf("after %v without a leader: %v, with %d request IDs", outage, context.Cause(ctx), len(requests))
			}
		})
	}
}

func TestNames(t *testing.T) {
	for name, isValid := range map[string]bool{
		"shop_data": true, "a.b-c": true, "": false, "a": false, "../containers": false, "a/b": false, "{{.Node.ID}}": false, "-a": false,
		"a1": true, "a\n": false, "aé": false, "éa": false, strings.Repeat("a", 255): true, strings.Repeat("a", 256): false,
	} {
		if err := checkName(name); (err == nil) != isValid {
			t.Errorf("%q: %v", name, err)
		}
	}
}
