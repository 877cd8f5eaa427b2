package dispatcher_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
)

func TestFailedPullEndsTask(t *testing.T) {
	const (
		preparing, running, rejected = api.TaskState_PREPARING, api.TaskState_RUNNING, api.TaskState_REJECTED

		lookup  = `dial tcp: lookup registry.test on 127.0.0.1:53: server misbehaving`
		resolve = `failed to resolve reference "registry.test/app:1": failed to do request: Head "https://registry.test/v2/": ` + lookup
		token   = `failed to copy: failed to authorize: failed to fetch oauth token: Post "https://auth.test/token": EOF`
		ping    = `Get "https://registry.test/v2/": net/http: request canceled while waiting for connection`
		config  = `error pulling image configuration: download failed after attempts=6: net/http: TLS handshake timeout`
		layer   = `read tcp 192.0.2.1:40000->192.0.2.2:443: read: connection timed out`
		stalled = `net/http: TLS handshake timeout`
		headers = `http2: timeout awaiting response headers`
		plugin  = `create data: Post "http://plugin.test/VolumeDriver.Create": ` + lookup
	)
	for name, c := range map[string]struct {
		engine, err            string
		before, reported, want api.TaskState
	}{
		"the name server is down":         {"29.7.2", resolve, preparing, preparing, rejected},
		"the token server is down":        {"29.7.2", token, preparing, preparing, rejected},
		"classic store, no registry":      {"29.7.2", ping, preparing, preparing, rejected},
		"classic store, no config":        {"29.7.2", config, preparing, preparing, rejected},
		"classic store, broken download":  {"29.7.2", layer, preparing, preparing, rejected},
		"a layer's server is silent":      {"29.7.2", stalled, preparing, preparing, rejected},
		"a layer gets no response":        {"29.7.2", headers, preparing, preparing, rejected},
		"a plugin's server is silent":     {"29.7.2", "VolumeDriver.Create: " + stalled, preparing, preparing, preparing},
		"the first report has the error":  {"29.6.0", resolve, api.TaskState_ASSIGNED, preparing, rejected},
		"a later minor version":           {"29.10.1+dfsg1", resolve, preparing, preparing, rejected},
		"a later major version":           {"30.0.0", resolve, preparing, preparing, rejected},
		"an engine without a version":     {"dev", resolve, preparing, preparing, rejected},
		"an earlier minor version":        {"29.5.3", layer, preparing, preparing, preparing},
		"an earlier major version":        {"20.10.24", layer, preparing, preparing, preparing},
		"a slow pull":                     {"29.7.2", "", preparing, preparing, preparing},
		"a plugin that is asked again":    {"29.7.2", plugin, preparing, preparing, preparing},
		"a lack of file descriptors":      {"29.7.2", "open /var/lib/docker/x: too many open files", preparing, preparing, preparing},
		"a network error after the pull":  {"29.7.2", lookup, preparing, api.TaskState_STARTING, api.TaskState_STARTING},
		"an old report of a running task": {"29.7.2", resolve, running, preparing, running},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				w := f.join("n")
				w.begin()
				f.update(func(tx *store.Tx) error {
					n := store.Nodes.Get(tx, "n").Copy()
					n.Description.Engine = &api.EngineDescription{EngineVersion: c.engine}
					_, err := store.Nodes.Update(tx, n)
					return err
				})
				f.assign("t", "n")
				f.change("t", func(t *api.Task) { t.Status.State = c.before })

				for range 3 { // an engine repeats its report
					w.send("t", &api.TaskStatus{State: c.reported, Message: "preparing", Err: c.err})
					time.Sleep(time.Second)
				}
				got := f.task("t")
				if got.Status.State != c.want || (c.want == rejected && (got.Status.Err != c.err || got.EndedAt == nil)) {
					t.Errorf("the status is %v, want %v", got.Status, c.want)
				}

				// Otherwise the engine would start the rejected task as soon as another one has pulled the image.
				w.apply(w.assignments())
				if stops := w.has["task t"] == "SHUTDOWN"; stops != (c.want == rejected) || got.DesiredState != running {
					t.Errorf("the engine has the desired state %s, and the store has %v", w.has["task t"], got.DesiredState)
				}
			})
		})
	}
}
