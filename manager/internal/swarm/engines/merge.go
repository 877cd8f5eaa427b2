package engines

import (
	"encoding/json"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/manager/dockerapi/convert"
)

// An engine sends the whole spec in an update, without all that it does not know. These functions take only what it has changed, as
// Holdfast's own Docker API does.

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
	asked := convert.Service(&api.Service{Spec: *sent}, v).Spec
	merged, err := convert.ServiceSpec(&asked, stored, v)
	if err != nil {
		return nil, err
	}
	if login, c := sent.Task.GetContainer().PullOptions, merged.Task.GetContainer(); login != nil && c != nil {
		c.PullOptions = login
	}
	return merged, nil
}

func mergeNode(sent, stored *api.NodeSpec) *api.NodeSpec {
	merged := stored.Copy()
	merged.Annotations.Name, merged.Annotations.Labels = sent.Annotations.Name, sent.Annotations.Labels
	merged.DesiredRole, merged.Availability = sent.DesiredRole, sent.Availability
	return merged
}

func mergeCluster(sent, stored *api.ClusterSpec) (*api.ClusterSpec, error) {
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
