package follow

import (
	"reflect"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/manager/state"
)

// ownFields is the number from which the fields are Holdfast's own, in the messages of SwarmKit.
const ownFields = 1000

// Export adds an object to a snapshot, as the swarm's managers had it when it was imported. It changes the object. Those that did not come
// from the swarm are left out.
func Export(to *api.StoreSnapshot, o state.Object) {
	m := o.GetMeta()
	if m.SwarmVersion == nil {
		return
	}
	if s, ok := o.(*api.Swarm); ok {
		o = &s.Cluster
	}
	o.SetMeta(api.Meta{Version: *m.SwarmVersion, CreatedAt: m.CreatedAt, UpdatedAt: m.UpdatedAt})
	clearOwn(reflect.ValueOf(o))
	switch o := o.(type) {
	case *api.Cluster:
		to.Clusters = append(to.Clusters, o)
	case *api.Node:
		to.Nodes = append(to.Nodes, o)
	case *api.Service:
		to.Services = append(to.Services, o)
	case *api.Task:
		to.Tasks = append(to.Tasks, o)
	case *api.Network:
		to.Networks = append(to.Networks, o)
	case *api.Secret:
		to.Secrets = append(to.Secrets, o)
	case *api.Config:
		to.Configs = append(to.Configs, o)
	case *api.Volume:
		to.Volumes = append(to.Volumes, o)
	case *api.Extension:
		to.Extensions = append(to.Extensions, o)
	case *api.Resource:
		to.Resources = append(to.Resources, o)
	}
}

// clearOwn clears Holdfast's own fields in a message, and in those that it contains.
func clearOwn(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			clearOwn(v.Elem())
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return
		}
		for i := range v.Len() {
			clearOwn(v.Index(i))
		}
	case reflect.Map:
		for _, value := range v.Seq2() {
			clearOwn(value)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if number(v.Type().Field(i)) >= ownFields {
				v.Field(i).SetZero()
				continue
			}
			clearOwn(v.Field(i))
		}
	}
}

// number returns the number of a message's field, or 0.
func number(f reflect.StructField) int {
	_, rest, _ := strings.Cut(f.Tag.Get("protobuf"), ",") // such as bytes,1000,opt,name=actor
	text, _, _ := strings.Cut(rest, ",")
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	return n
}
