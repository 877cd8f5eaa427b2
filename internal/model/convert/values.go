package convert

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

// reader turns Docker's types into ours. It notes the first fault and goes on.
type reader struct{ err error }

func (r *reader) fail(err *errkind.Error) {
	if r.err == nil {
		r.err = err
	}
}

// atMostOne notes a fault if several alternatives are set.
func (r *reader) atMostOne(at, what string, set ...bool) {
	if i := slices.Index(set, true); slices.Contains(set[i+1:], true) {
		r.fail(errcode.OnlyOne.At(at, what))
	}
}

// required returns what an element of a list points to, and notes a fault if it is null.
func required[T any](r *reader, at string, p *T) T {
	if p == nil {
		r.fail(errkind.Field(at, "is null").WithHint("leave it out of the list"))
	}
	return orZero(p)
}

func orZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

// each converts the elements of a list.
func each[A, B any](list []A, convert func(A) B) []B {
	out := slices.Grow([]B(nil), len(list))
	for _, a := range list {
		out = append(out, convert(a))
	}
	return out
}

// eachAt is each for conversions that need the path of an element.
func eachAt[A, B any](at string, list []A, convert func(string, A) B) (out []B) {
	for i, a := range list {
		out = append(out, convert(fmt.Sprintf("%s[%d]", at, i), a))
	}
	return out
}

type enum interface {
	~int32
	String() string
}

// word returns Docker's word for a value of an enum, or "" if the value has no name.
func word[S ~string, E enum](e E) S {
	name := e.String()
	if name[0] < 'A' { // a number
		return ""
	}
	return S(strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(name, "ISOLATION_")), "_", "-"))
}

// choose is the reverse of word, for enums that are numbered from 0 without gaps. No word chooses the first value.
func choose[E enum, S ~string](r *reader, at string, text S) E {
	var words []string
	for e := E(0); word[string](e) != ""; e++ {
		if text == "" || strings.EqualFold(string(text), word[string](e)) {
			return e
		}
		words = append(words, word[string](e))
	}
	r.fail(errcode.Unsupported.At(at, text).WithHint("use one of %s", strings.Join(words, ", ")))
	return 0
}

// showDuration returns nil for a duration that is missing or out of range.
func showDuration(p *types.Duration) *time.Duration {
	if p == nil {
		return nil
	}
	d, err := types.DurationFromProto(p)
	if err != nil {
		return nil
	}
	return &d
}

// readDuration is for durations whose zero is a choice.
func readDuration(d *time.Duration) *types.Duration {
	if d == nil {
		return nil
	}
	return types.DurationProto(*d)
}

// readPeriod is for durations whose zero means that they are not set.
func readPeriod(d time.Duration) *types.Duration {
	if d == 0 {
		return nil
	}
	return types.DurationProto(d)
}

func showPeriod(p *types.Duration) time.Duration { return orZero(showDuration(p)) }

// showTime returns nil for a time that is missing, or that JSON cannot hold.
func showTime(p *types.Timestamp) *time.Time {
	t, err := types.TimestampFromProto(p)
	if err != nil || t.IsZero() {
		return nil
	}
	return &t
}

// showAddr returns the zero address for text that is none. It drops a mask.
func showAddr(text string) netip.Addr {
	a, err := netip.ParseAddr(text)
	if err != nil {
		return showPrefix(text).Addr()
	}
	return a
}

// showPrefix returns the zero prefix for text that is not an address with a mask.
func showPrefix(text string) netip.Prefix {
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return netip.Prefix{}
	}
	return p
}

type address interface {
	IsValid() bool
	String() string
}

// showAddresses leaves out what is not an address.
func showAddresses[A address](texts []string, show func(string) A) []A {
	return slices.DeleteFunc(each(texts, show), func(a A) bool { return !a.IsValid() })
}

func readAddress(a address) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}

func notNil(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}

func showMeta(m *api.Meta) swarm.Meta {
	return swarm.Meta{
		Version: swarm.Version{Index: m.Version.Index}, CreatedAt: orZero(showTime(m.CreatedAt)), UpdatedAt: orZero(showTime(m.UpdatedAt)),
	}
}

func showAnnotations(a api.Annotations) swarm.Annotations {
	return swarm.Annotations{Name: a.Name, Labels: notNil(a.Labels)}
}

func readAnnotations(a swarm.Annotations) api.Annotations {
	return api.Annotations{Name: a.Name, Labels: a.Labels}
}

func showDriver(d *api.Driver) *swarm.Driver {
	if d == nil {
		return nil
	}
	return &swarm.Driver{Name: d.Name, Options: d.Options}
}

// readAnyDriver is readDriver for the drivers that may be empty. Swarm stores those, and clients compare what they read back.
func readAnyDriver(d *swarm.Driver) *api.Driver {
	if d == nil {
		return nil
	}
	return &api.Driver{Name: d.Name, Options: d.Options}
}

// readDriver returns nil for an empty driver.
func readDriver(d *swarm.Driver) *api.Driver {
	if d == nil || d.Name == "" && len(d.Options) == 0 {
		return nil
	}
	return &api.Driver{Name: d.Name, Options: d.Options}
}
