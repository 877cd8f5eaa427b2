package incarnation

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/manager/state/store"
)

func at(second int64) time.Time { return time.Unix(1_800_000_000+second, 0) }

func period(from, until int64) *holdfast.Period {
	return &holdfast.Period{From: at(from).UnixMicro(), Until: at(until).UnixMicro()}
}

// Of two incarnations that believe each other, exactly one yields. The restore was at second 100.
func TestOneYields(t *testing.T) {
	for name, c := range map[string]struct {
		earlier        holdfast.Standing
		forced, stands bool // stands: the earlier one goes on
	}{
		"never served":                 {},
		"stopped before":               {earlier: holdfast.Standing{Served: []*holdfast.Period{period(0, 99)}}},
		"came back afterwards":         {earlier: holdfast.Standing{Serving: true, Served: []*holdfast.Period{period(0, 99), period(101, 500)}}},
		"served all along":             {earlier: holdfast.Standing{Serving: true, Served: []*holdfast.Period{period(0, 500)}}, stands: true},
		"served then, restarted since": {earlier: holdfast.Standing{Served: []*holdfast.Period{period(0, 101), period(300, 500)}}, stands: true},
		"serves, by a slower clock":    {earlier: holdfast.Standing{Serving: true, Served: []*holdfast.Period{period(0, 70)}}, stands: true},
		"served, but it was forced":    {earlier: holdfast.Standing{Serving: true, Served: []*holdfast.Period{period(0, 500)}}, forced: true},
	} {
		c.earlier.Incarnation = 1
		later := &holdfast.Standing{Incarnation: 7, RefoundedAt: store.Timestamp(at(100)), Forced: c.forced, Serving: true}
		earlierStops, laterStops := yields(&c.earlier, met{Standing: later}) != "", yields(later, met{Standing: &c.earlier}) != ""
		if earlierStops == c.stands || laterStops != c.stands {
			t.Errorf("%s: the earlier one yields: %v, the later one: %v", name, earlierStops, laterStops)
		}
	}
}

// A manager that has replaced the root cannot be told to yield, so the other one must, once there is a reason.
func TestLaterRootPrevails(t *testing.T) {
	for _, serving := range []bool{false, true} {
		other := met{Standing: &holdfast.Standing{Incarnation: 1, Serving: serving}, laterRoot: true}
		if got := yields(&holdfast.Standing{Incarnation: 7, Forced: true}, other) != ""; got != serving {
			t.Errorf("the other serves: %v, and this one yields: %v", serving, got)
		}
		if why := yields(&holdfast.Standing{Incarnation: 1}, other); why != "" {
			t.Errorf("a member that has missed a rotation yields: %s", why)
		}
	}
}

func clusterWith(t testing.TB, parent *ca.Root) (*api.Cluster, *ca.Root) {
	t.Helper()
	r, err := ca.NewRoot(time.Now())
	if err == nil && parent != nil {
		err = parent.CrossSign(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &api.Cluster{ID: "c", RootCA: api.RootCA{CACert: r.Certificate, CAKey: r.Key, Lineage: r.Cross}}, r
}

// Only who has the present root's key, or a later one, can stop a manager.
func TestOnlyManagersAreBelieved(t *testing.T) {
	retired, root := clusterWith(t, nil)
	own, root := clusterWith(t, root)
	later, _ := clusterWith(t, root)
	foreign, _ := clusterWith(t, nil)
	for name, c := range map[string]struct {
		by        *api.Cluster
		age       time.Duration
		edit      func(*holdfast.SignedStanding)
		believed  bool
		laterRoot bool
	}{
		"the same root":    {by: own, believed: true},
		"a later root":     {by: later, believed: true, laterRoot: true},
		"a retired root":   {by: retired},
		"a foreign root":   {by: foreign},
		"a borrowed root":  {by: foreign, edit: func(s *holdfast.SignedStanding) { s.Root = own.RootCA.CACert }},
		"a changed text":   {by: own, edit: func(s *holdfast.SignedStanding) { s.Standing = append(s.Standing, 0x20, 1) }},
		"shown much later": {by: own, age: 2 * time.Hour},
	} {
		signed, err := sign(c.by, &holdfast.Standing{ClusterID: "c", At: store.Timestamp(at(0))})
		if err != nil {
			t.Fatal(err)
		}
		if c.edit != nil {
			c.edit(signed)
		}
		if got, err := open(own, signed, at(0).Add(c.age)); (err == nil) != c.believed || got.laterRoot != c.laterRoot {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

// Anybody can send a standing.
func FuzzOpen(f *testing.F) {
	own, _ := clusterWith(f, nil)
	foreign, _ := clusterWith(f, nil)
	signed, err := sign(foreign, &holdfast.Standing{ClusterID: "c", At: store.Timestamp(at(0))})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(signed.Standing, signed.Signature, own.RootCA.CACert, signed.Root)
	f.Fuzz(func(t *testing.T, standing, signature, root, lineage []byte) {
		signed := &holdfast.SignedStanding{Standing: standing, Signature: signature, Root: root, Lineage: lineage}
		if got, err := open(own, signed, at(0)); err == nil {
			t.Errorf("it is believed: %v", got)
		}
	})
}
