package released

import (
	"context"
	"errors"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/test/testcluster"
	"holdfast/test/workers"
)

// startEngine implements "engine", which lets a simulated engine join, and the managers run services. Its containers do not start until
// the script says what becomes of their release.
func (r *run) startEngine([]string) {
	cluster := r.manager.Cluster()
	cluster.Configure(func(spec *api.ClusterSpec) { spec.Controllers = true })
	token := strings.TrimSpace(cluster.Ctl("cluster", "token", "worker", "-q").Out)
	var err error
	r.engine, err = workers.Join(testcluster.Context(r.t, testcluster.Timeout), r.manager.Remote, token, "127.0.0.1")
	check(r.t, err)
	r.engine.Hostname = "engine"
	r.engine.EndStarts(api.TaskState_STARTING)
	ended := make(chan error)
	go func() { ended <- r.engine.Run(r.t.Context()) }()
	r.t.Cleanup(func() { check(r.t, <-ended) })
	r.find(holdfast.Kind_KIND_NODE, "engine")
}

// outcome implements "outcome RELEASE [FAILURE]". It lets containers run, or fail, until the managers have judged the release.
func (r *run) outcome(args []string) {
	name, fails := args[0], len(args) > 1
	r.find(holdfast.Kind_KIND_RELEASE, name)
	if fails {
		r.engine.EndStarts(api.TaskState_FAILED)
	} else {
		r.engine.EndStarts(api.TaskState_RUNNING)
	}
	testcluster.Wait(r.t, "the outcome of "+name, func(context.Context) error {
		if release := r.find(holdfast.Kind_KIND_RELEASE, name).GetRelease(); release.Failure == "" && release.SucceededAt == nil {
			return errors.New("the release is pending")
		}
		return nil
	})
	r.engine.EndStarts(api.TaskState_STARTING)
}
