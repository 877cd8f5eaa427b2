package plugins

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/manager/state/store"
)

// Need is an object for which the managers must call a plugin.
type Need struct {
	Noun, Object string
	Plugin       string // with its tag
	Capability   Capability
}

// Needs returns the volumes and the secrets that have a driver.
func Needs(tx store.ReadTx) (all []Need) {
	for o := range store.Volumes.After(tx, "") {
		v, _ := o.(*api.Volume)
		all = append(all, Need{store.Volumes.Noun(), v.Spec.Annotations.Name, clustervolume.PluginName(v.Spec.Driver.GetName()), CSIController})
	}
	for o := range store.Secrets.After(tx, "") {
		if s, _ := o.(*api.Secret); s.Spec.Driver != nil {
			all = append(all, Need{store.Secrets.Noun(), s.Spec.Annotations.Name, clustervolume.PluginName(s.Spec.Driver.Name), SecretProvider})
		}
	}
	return all
}

// IsOn reports whether the engine of a node has reported the plugin.
func (n Need) IsOn(node *api.Node) bool {
	return slices.ContainsFunc(node.GetDescription().GetEngine().GetPlugins(), func(p *api.PluginDescription) bool {
		return p.GetType() == string(n.Capability) && clustervolume.PluginName(p.GetName()) == n.Plugin
	})
}
