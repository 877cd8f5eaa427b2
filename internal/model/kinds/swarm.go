package kinds

import "holdfast/api"

func swarm() Description[*api.Swarm] {
	return Description[*api.Swarm]{
		Single:   true,
		ReadOnly: true, // it comes from the swarm
		Redact: func(o *api.Swarm) *api.Swarm {
			s := *o
			s.Cluster = *redactCluster(&o.Cluster)
			return &s
		},
		Columns: []Column[*api.Swarm]{created[*api.Swarm]()},
	}
}
