package task

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
)

// NewerSetting is a setting that engines drop before a major version.
type NewerSetting struct {
	Name  string
	Since int
	// IsEssential is set for what guards the node or selects the task's data. No task goes to an engine that would drop such a setting.
	IsEssential bool
}

// NewerSettings returns the settings of a task that Engine 20.10 does not know.
func NewerSettings(t *api.TaskSpec) (all []NewerSetting) {
	add := func(isEssential bool) func(string, int, bool) {
		return func(name string, since int, isSet bool) {
			if isSet {
				all = append(all, NewerSetting{Name: name, Since: since, IsEssential: isEssential})
			}
		}
	}
	essential, optional := add(true), add(false)
	c, p := t.GetContainer(), t.GetContainer().GetPrivileges()
	inMount := func(isSet func(*api.Mount) bool) bool { return slices.ContainsFunc(c.GetMounts(), isSet) }

	// The newest comes first, so that a waiting task names the version that is enough for it.
	essential("the subpath of a volume", 26, inMount(func(m *api.Mount) bool { return m.GetVolumeOptions().GetSubpath() != "" }))
	essential("the seccomp profile", 25, p.GetSeccomp().GetMode() != api.Privileges_SeccompOpts_DEFAULT)
	essential("the AppArmor mode", 25, p.GetApparmor().GetMode() != api.Privileges_AppArmorOpts_DEFAULT)
	essential("no-new-privileges", 25, p.GetNoNewPrivileges())
	essential("a recursively read-only bind mount", 25, inMount(func(m *api.Mount) bool {
		return m.GetBindOptions().GetReadonlyforcerecursive()
	}))

	optional("the start interval of the health check", 25, c.GetHealthcheck().GetStartInterval().Size() > 0)
	optional("the OOM score adjustment", 27, c.GetOomScoreAdj() != 0)
	optional("the options of a tmpfs mount", 27, inMount(func(m *api.Mount) bool {
		return !slices.Contains([]string{"", "null", "[]"}, m.GetTmpfsOptions().GetOptions()) // engines store a list as JSON
	}))
	optional("the swap limit", 29, t.Resources.GetSwapBytes() != nil)
	optional("the memory swappiness", 29, t.Resources.GetMemorySwappiness() != nil && t.Resources.MemorySwappiness.Value >= 0)
	return all
}

// EssentialSettings returns those of NewerSettings that limit the nodes of a task.
func EssentialSettings(t *api.TaskSpec) []NewerSetting {
	return slices.DeleteFunc(NewerSettings(t), func(s NewerSetting) bool { return !s.IsEssential })
}

// IsTooOld reports whether a node's engine would drop an essential setting of a task.
func IsTooOld(n *api.Node, t *api.TaskSpec) bool {
	return slices.ContainsFunc(EssentialSettings(t), func(s NewerSetting) bool { return s.IsDroppedBy(n) })
}

// IsDroppedBy reports whether a node's engine is too old for the setting.
func (s NewerSetting) IsDroppedBy(n *api.Node) bool { return HasEngineBefore(n, s.Since, 0) }

// HasEngineBefore reports whether a node's engine is older than a version. A build without a version number counts as a recent one.
func HasEngineBefore(n *api.Node, major, minor int) bool {
	version := make([]int, 2)
	read, _ := fmt.Sscanf(strings.TrimPrefix(n.GetDescription().GetEngine().GetEngineVersion(), "v"), "%d.%d", &version[0], &version[1])
	return read == len(version) && slices.Compare(version, []int{major, minor}) < 0
}
