package week

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

// world is a cluster with three engines, and what the model knows about it.
type world struct {
	*simcluster.Cluster
	t     *testing.T
	began time.Time

	// The cluster's lock guards these fields, too.
	containers []*container         // all that have ever started, in that order
	lostAt     map[string]time.Time // when each engine was last cut off
	drained    map[string]bool
	transcript []string
	failure    string // the first one
	model
}

func newWorld(t *testing.T, s setting) *world {
	w := &world{t: t, began: time.Now(), lostAt: map[string]time.Time{}, drained: map[string]bool{}, model: newModel(s)}
	w.Cluster = simcluster.New(t, simcluster.Config{
		Engines: []string{"n1", "n2", "n3"}, Behavior: w.behavior, Started: w.started, Ended: w.ended,
	})
	return w
}

// note adds to the transcript. The caller holds the lock, as for fail.
func (w *world) note(format string, args ...any) {
	w.transcript = append(w.transcript, fmt.Sprintf("%6.1fs  ", time.Since(w.began).Seconds())+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	if w.failure == "" {
		w.failure = fmt.Sprintf(format, args...)
		w.note("FAILURE: %s", w.failure)
	}
}

// running returns the containers of a service that run on engines which the managers can reach.
func (w *world) running(service string) (all []*container) {
	for _, c := range w.containers {
		if c.Service == service && c.Runs() && !w.Engine(c.Node).CutOff {
			all = append(all, c)
		}
	}
	return all
}

// outcome is what a command has done.
type outcome struct {
	code   int
	output string
	took   time.Duration
}

// patience is when the operator interrupts a command. That is after a release has missed its deadline.
const patience = 11 * time.Minute

// ctl runs a command as the program does, but without a transcript or a check.
func (w *world) ctl(line, stdin string) outcome {
	began := time.Now()
	r := w.Ctl(simcluster.Command{Line: line, Stdin: stdin, Environ: []string{"KEY=" + w.file.key, "NEW_KEY=second"}, Patience: patience})
	return outcome{r.Code, r.Output, time.Since(began)}
}

// spec is the part of a service that the model looks at.
type spec struct {
	image, secretID string
	replicas        int
	hidesUpdate     bool // this is the spec from before a failed update, which Docker's clients see once the service was scaled
}

// inspect reads a service through Docker's API.
func (w *world) inspect(name string) spec {
	var s struct {
		Spec struct {
			Labels       map[string]string
			Mode         struct{ Replicated struct{ Replicas int } }
			TaskTemplate struct {
				ContainerSpec struct {
					Image   string
					Secrets []struct{ SecretID string }
				}
			}
		}
	}
	if err := w.Docker(http.MethodGet, "/services/"+name, nil, &s); err != nil {
		w.Locked(func() { w.fail("inspect %s: %v", name, err) })
	}
	c := s.Spec.TaskTemplate.ContainerSpec
	found := spec{image: c.Image, replicas: s.Spec.Mode.Replicated.Replicas}
	_, found.hidesUpdate = s.Spec.Labels["holdfast-update-failed"]
	for _, ref := range c.Secrets {
		found.secretID = ref.SecretID
	}
	return found
}

// updateWithDocker does what docker service update does.
func (w *world) updateWithDocker(name, query string, edit func(spec map[string]any)) outcome {
	var s struct {
		Version struct{ Index uint64 }
		Spec    map[string]any
	}
	err := w.Docker(http.MethodGet, "/services/"+name, nil, &s)
	if err == nil {
		edit(s.Spec)
		err = w.Docker(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d%s", name, s.Version.Index, query), s.Spec, new(any))
	}
	if err != nil {
		return outcome{code: 1, output: err.Error()}
	}
	return outcome{}
}

// object returns a part of a JSON object.
func object(in map[string]any, path ...string) map[string]any {
	for _, key := range path {
		in, _ = in[key].(map[string]any)
	}
	return in
}
