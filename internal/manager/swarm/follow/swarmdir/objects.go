package swarmdir

import (
	"fmt"
	"iter"

	"holdfast/api"
)

// Objects returns all objects in a snapshot, one kind after the other.
func Objects(s *api.StoreSnapshot) iter.Seq[api.StoreObject] {
	return func(yield func(api.StoreObject) bool) {
		_ = each(s.Clusters, yield) && each(s.Nodes, yield) && each(s.Services, yield) && each(s.Tasks, yield) && each(s.Networks, yield) &&
			each(s.Secrets, yield) && each(s.Configs, yield) && each(s.Volumes, yield) && each(s.Extensions, yield) && each(s.Resources, yield)
	}
}

func each[T api.StoreObject](list []T, yield func(api.StoreObject) bool) bool {
	for _, o := range list {
		if !yield(o) {
			return false
		}
	}
	return true
}

// tables are the objects of a swarm while its log is applied.
type tables struct {
	now *api.StoreSnapshot
	at  map[place]int // the index of each object in its list
}

// place names an object by its kind, which is the list that it is in, and its ID.
type place struct {
	list any
	id   string
}

func newTables(s *api.StoreSnapshot) *tables {
	t := &tables{s, map[place]int{}}
	index(t, &s.Nodes)
	index(t, &s.Services)
	index(t, &s.Networks)
	index(t, &s.Tasks)
	index(t, &s.Clusters)
	index(t, &s.Secrets)
	index(t, &s.Resources)
	index(t, &s.Extensions)
	index(t, &s.Configs)
	index(t, &s.Volumes)
	return t
}

func index[T api.StoreObject](t *tables, list *[]T) {
	for i, o := range *list {
		t.at[place{list, o.GetID()}] = i
	}
}

// apply makes a change that an entry of the log has.
func (t *tables) apply(a *api.StoreAction) error {
	s := t.now
	switch o := a.Target.(type) {
	case *api.StoreAction_Node:
		return change(t, &s.Nodes, o.Node, a.Action)
	case *api.StoreAction_Service:
		return change(t, &s.Services, o.Service, a.Action)
	case *api.StoreAction_Task:
		return change(t, &s.Tasks, o.Task, a.Action)
	case *api.StoreAction_Network:
		return change(t, &s.Networks, o.Network, a.Action)
	case *api.StoreAction_Cluster:
		return change(t, &s.Clusters, o.Cluster, a.Action)
	case *api.StoreAction_Secret:
		return change(t, &s.Secrets, o.Secret, a.Action)
	case *api.StoreAction_Resource:
		return change(t, &s.Resources, o.Resource, a.Action)
	case *api.StoreAction_Extension:
		return change(t, &s.Extensions, o.Extension, a.Action)
	case *api.StoreAction_Config:
		return change(t, &s.Configs, o.Config, a.Action)
	case *api.StoreAction_Volume:
		return change(t, &s.Volumes, o.Volume, a.Action)
	}
	return fmt.Errorf("it changes an object of an unknown kind")
}

func change[T api.StoreObject](t *tables, list *[]T, o T, action api.StoreActionKind) error {
	key := place{list, o.GetID()}
	at, known := t.at[key]
	switch action {
	case api.StoreActionKind_STORE_ACTION_CREATE, api.StoreActionKind_STORE_ACTION_UPDATE:
		if known {
			(*list)[at] = o
			return nil
		}
		t.at[key] = len(*list)
		*list = append(*list, o)
	case api.StoreActionKind_STORE_ACTION_REMOVE:
		if !known {
			return nil
		}
		end := len(*list) - 1
		last := (*list)[end]
		(*list)[at], t.at[place{list, last.GetID()}] = last, at // the last one fills the gap
		clear((*list)[end:])
		*list = (*list)[:end]
		delete(t.at, key)
	default:
		return fmt.Errorf("it has the unknown action %d", action)
	}
	return nil
}
