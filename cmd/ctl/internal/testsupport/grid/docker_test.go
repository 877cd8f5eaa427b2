package grid

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/swarm"

	"holdfast/cmd/ctl/internal/testsupport/simcluster"
	"holdfast/internal/model/kinds"
)

// This file makes the requests that the docker CLI makes.

type edit = func(*swarm.ServiceSpec)

func withVersion(v version) edit {
	return func(spec *swarm.ServiceSpec) {
		t := &spec.TaskTemplate
		t.ContainerSpec.Image = v.image()
		t.Placement = cmp.Or(t.Placement, &swarm.Placement{})
		t.Placement.Constraints = v.constraints()
		t.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{MemoryBytes: v.memory()}}
	}
}

func withReplicas(n int) edit {
	return func(spec *swarm.ServiceSpec) {
		spec.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(n))}
	}
}

func withVariable(spec *swarm.ServiceSpec) { spec.TaskTemplate.ContainerSpec.Env = []string{"A=1"} }

func resultOf(err error) simcluster.Result {
	if err != nil {
		return simcluster.Result{Code: 1, Output: err.Error()}
	}
	return simcluster.Result{}
}

// takeWithDocker is take for the actions whose names begin with "docker-".
func (a actor) takeWithDocker(action string, number int) {
	scale := func(n int) {
		a.dockerUpdate(request{kind: scales, replicas: n}, fmt.Sprint("scale ", n), withReplicas(n))
	}

	switch action {
	case "good", "crash":
		a.bring("docker-update", version{number, action})
	case "deploy-good":
		a.dockerDeploy(version{number, "good"})
	case "label":
		a.dockerUpdate(request{kind: labels}, "update --label-add", func(spec *swarm.ServiceSpec) { spec.Labels["in"] = string(a.phase) })
	case "env":
		a.dockerUpdate(request{kind: restarts}, "update --env-add A=1", withVariable)
	case "fix":
		v := version{1, "good"}
		a.dockerUpdate(request{kind: brings, version: v}, "update --env-add A=1 --image "+v.image(), withVersion(v), withVariable)
	case "revert": // the edit shows which spec the service really has
		v := version{1, "good"}
		a.dockerUpdate(request{kind: brings, version: v}, "update --image "+v.image(), withVersion(v))
		a.ctl(request{}, "service update --env-add B=1 "+web, "")
	case "up":
		scale(a.replicas + 1)
	case "backup":
		scale(0)
		time.Sleep(6 * time.Second)
		scale(a.replicas)
	case "retry":
		v := a.tried()
		scale(0)
		a.dockerUpdate(request{kind: brings, version: v}, "update --replicas --image "+v.image(), withVersion(v), withReplicas(a.replicas))
	case "back":
		a.dockerUpdate(request{kind: goesBack}, "rollback")
	case "prune":
		a.do(request{}, "docker secret rm $(docker secret ls -q)", func() simcluster.Result { return resultOf(a.removeSecrets()) })
	default:
		a.t.Fatalf("unknown action docker-%s", action)
	}
}

// dockerUpdate changes web as docker service update, scale or rollback does, and waits.
func (a actor) dockerUpdate(r request, line string, edits ...edit) {
	a.do(r, "docker service "+line, func() simcluster.Result {
		query := ""
		if r.kind == goesBack {
			query = "&rollback=previous"
		}
		if err := a.update(web, query, edits...); err != nil {
			return resultOf(err)
		}
		return a.waitAsDocker()
	})
}

func (p *player) update(name, query string, edits ...edit) error {
	var s swarm.Service
	if err := p.cluster.Docker(http.MethodGet, "/services/"+name, nil, &s); err != nil {
		return err
	}

	for _, edit := range edits {
		edit(&s.Spec)
	}
	return p.cluster.Docker(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d%s", name, s.Version.Index, query), s.Spec, nil)
}

// removeSecrets tries to remove each secret. Those that are in use stay.
func (p *player) removeSecrets() error {
	var all []swarm.Secret
	err := p.cluster.Docker(http.MethodGet, "/secrets", nil, &all)
	for _, s := range all {
		err = errors.Join(err, p.cluster.Docker(http.MethodDelete, "/secrets/"+s.ID, nil, nil))
	}
	return err
}

// dockerDeploy does what docker stack deploy --detach=false does with the file of a version. Unlike an update, that sends specs which do
// not depend on the stored ones.
func (a actor) dockerDeploy(v version) {
	a.do(request{kind: brings, version: v}, "docker stack deploy with "+v.image(), func() simcluster.Result {
		secretID, err := a.ensureSecret(a.secretOf(v))
		if err != nil {
			return resultOf(err)
		}

		database := stackService(db, "db:0-good")
		database.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeBind, Source: a.directoryOf(v), Target: "/data"}}
		for _, spec := range []swarm.ServiceSpec{database, a.dockerSpec(v, secretID)} {
			replace := func(stored *swarm.ServiceSpec) {
				spec.TaskTemplate.ForceUpdate = stored.TaskTemplate.ForceUpdate
				*stored = spec
			}
			if err := a.update(spec.Name, "", replace); err != nil {
				return resultOf(err)
			}
		}
		return a.waitAsDocker()
	})
}

// ensureSecret returns the ID of a secret of the stack, which it creates if necessary.
func (p *player) ensureSecret(name string) (id string, _ error) {
	var s swarm.Secret
	if p.cluster.Docker(http.MethodGet, "/secrets/"+name, nil, &s) == nil {
		return s.ID, nil
	}

	spec := swarm.SecretSpec{Annotations: swarm.Annotations{Name: name, Labels: stackLabels()}, Data: []byte("first")}
	err := p.cluster.Docker(http.MethodPost, "/secrets/create", spec, &s)
	return s.ID, err
}

func stackLabels() map[string]string { return map[string]string{kinds.StackLabel: "s"} }

// stackService returns what docker makes of a service that has only an image.
func stackService(name, image string) swarm.ServiceSpec {
	return swarm.ServiceSpec{
		Annotations: swarm.Annotations{Name: name, Labels: map[string]string{kinds.StackLabel: "s", kinds.ImageLabel: image}},
		TaskTemplate: swarm.TaskSpec{
			ContainerSpec: &swarm.ContainerSpec{Image: image, Labels: stackLabels(), Privileges: &swarm.Privileges{}},
			Networks:      []swarm.NetworkAttachmentConfig{{Target: "s_default", Aliases: []string{strings.TrimPrefix(name, "s_")}}},
			Resources:     &swarm.ResourceRequirements{}, Placement: &swarm.Placement{},
		},
		Mode: swarm.ServiceMode{Replicated: &swarm.ReplicatedService{}}, EndpointSpec: &swarm.EndpointSpec{},
	}
}

// dockerSpec returns what docker makes of web in the file of a version.
func (s setting) dockerSpec(v version, secretID string) swarm.ServiceSpec {
	spec := stackService(web, v.image())
	withVersion(v)(&spec)
	withReplicas(s.replicas)(&spec)
	if s.isGlobal {
		spec.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
	}
	maps.Copy(spec.Labels, s.labels())
	spec.UpdateConfig = &swarm.UpdateConfig{
		FailureAction: swarm.FailureAction(cmp.Or(s.failureAction, "pause")), Order: swarm.UpdateOrder(s.order()),
		Parallelism: uint64(s.parallelism()), Delay: s.updateDelay, Monitor: s.monitor(),
	}

	t := &spec.TaskTemplate
	t.Placement.MaxReplicas = uint64(s.maxPerNode())
	file := &swarm.SecretReferenceFileTarget{Name: "key", UID: "0", GID: "0", Mode: 0o444}
	t.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretID: secretID, SecretName: s.secretOf(v), File: file}}
	if s.maxAttempts > 0 {
		t.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionOnFailure, MaxAttempts: new(uint64(s.maxAttempts))}
	}
	if s.hasVolume {
		options := &mount.VolumeOptions{Labels: stackLabels()}
		t.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "s_data", Target: "/data", VolumeOptions: options}}
	}
	return spec
}
