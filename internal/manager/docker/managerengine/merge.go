package managerengine

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/convert"
)

// An engine converts a spec to Docker's JSON and back, which loses or respells some of SwarmKit's fields. These functions take only what
// the client has changed, as Holdfast's own Docker API does.

// apiVersion returns the version of Docker's API whose fields an engine passes on. An engine that does not say counts as 20.10.
func apiVersion(engine string) convert.Version {
	text, _, _ := strings.Cut(strings.TrimPrefix(engine, "v"), ".")
	major, _ := strconv.Atoi(text)
	for _, since := range []struct {
		major   int
		version convert.Version
	}{{29, convert.Newest}, {28, 48}, {27, 46}, {26, 45}, {25, 44}, {23, 42}} {
		if major >= since.major {
			return since.version
		}
	}
	return 41
}

func mergeService(sent, stored *api.ServiceSpec, v convert.Version) (*api.ServiceSpec, error) {
	if sent.Task.GetContainer() == nil { // the rules refuse it, with a better error
		return sent, nil
	}
	asked := convert.Service(&api.Service{Spec: *withMountOptions(sent, stored)}, v).Spec
	merged, err := convert.ServiceSpec(&asked, stored, v)
	if err != nil {
		return nil, err
	}
	if login, c := sent.Task.GetContainer().PullOptions, merged.Task.GetContainer(); login != nil && c != nil {
		c.PullOptions = login
	}
	return merged, nil
}

// withMountOptions returns a spec with the stored options of mounts that no engine passes on, although its version of the API has them.
func withMountOptions(sent, stored *api.ServiceSpec) *api.ServiceSpec {
	sent = sent.Copy()
	for _, old := range stored.Task.GetContainer().GetMounts() {
		for _, m := range sent.Task.GetContainer().Mounts {
			if m != nil && m.Target == old.GetTarget() && m.Type == old.GetType() {
				keepMountOptions(old, m)
			}
		}
	}
	return sent
}

func keepMountOptions(stored, sent *api.Mount) {
	sent.Consistency = cmp.Or(sent.Consistency, stored.GetConsistency())
	was := stored.GetBindOptions()
	if was == nil {
		return
	}
	sent.BindOptions = cmp.Or(sent.BindOptions, &api.Mount_BindOptions{})
	b := sent.BindOptions
	b.Createmountpoint = b.Createmountpoint || was.Createmountpoint
	if sent.Readonly { // other mounts cannot have these
		b.Readonlynonrecursive = b.Readonlynonrecursive || was.Readonlynonrecursive
		b.Readonlyforcerecursive = b.Readonlyforcerecursive || was.Readonlyforcerecursive
	}
}

func mergeNode(sent, stored *api.NodeSpec) *api.NodeSpec {
	merged := stored.Copy()
	merged.Annotations.Name, merged.Annotations.Labels = sent.Annotations.Name, sent.Annotations.Labels
	merged.DesiredRole, merged.Availability = sent.DesiredRole, sent.Availability
	return merged
}

func mergeCluster(sent, stored *api.ClusterSpec) (*api.ClusterSpec, error) {
	// An engine sends this if its client has sent no spec, as docker-py does to rotate a token or a key.
	if empty := (&api.ClusterSpec{Annotations: api.Annotations{Name: stored.Annotations.Name}}); sent.Equal(empty) {
		return stored, nil
	}
	body, err := json.Marshal(convert.Swarm(&api.Cluster{Spec: *sent}).Spec)
	if err != nil {
		return nil, err
	}
	merged, err := convert.ClusterSpec(body, stored)
	if err != nil {
		return nil, err
	}
	// JSON has no way to say that there are no labels, and a swarm is never shown with a key. The rules refuse one.
	merged.Annotations.Labels = sent.Annotations.Labels
	merged.CAConfig.SigningCACert, merged.CAConfig.SigningCAKey = sent.CAConfig.SigningCACert, sent.CAConfig.SigningCAKey
	return merged, nil
}
