package volumes

import (
	"strings"
	"testing"

	"holdfast/api"
)

func TestAdmit(t *testing.T) {
	const admitted, attachment = api.VolumeWait_VOLUME_WAIT_NOTHING, api.VolumeWait_VOLUME_WAIT_ATTACHMENT
	lostPlugin := func(s *scene) { s.nodes["b"].Description.CSIInfo = nil }
	refused := func(s *scene) { s.volume.PublishStatus[0].Message = "no such disk" }
	shared := func(s *scene) { s.volume.Spec.AccessMode.Sharing = api.VolumeAccessMode_ALL }
	for name, c := range map[string]struct {
		scene []change // the task that waits is added last, in slot 1 on node b
		wait  api.VolumeWait
		says  string // the beginning of its message, or of "orphaned: " or "error: " and the reason
	}{
		"attached":         {[]change{on("b", attached)}, admitted, "its volumes are attached"},
		"attaching":        {[]change{on("b", attaching)}, attachment, "waiting for the driver csi:latest to attach"},
		"the driver fails": {[]change{on("b", attaching), refused}, attachment, "error: waiting for the driver csi:latest to attach"},
		"still mounted":    {[]change{on("a", unmounting)}, attachment, "waiting for node a to unmount"},
		"on a silent node": {[]change{on("a", unmounting), aIsDown}, attachment, "error: the volume data is attached to node a, which is down"},
		"still detaching":  {[]change{on("a", detaching)}, attachment, "waiting for the driver csi:latest to detach"},
		"a stopping task":  {[]change{on("b", attached), user(1, "b", stopping)}, attachment, "waiting until the task"},
		"an incumbent":     {[]change{on("b", attached), user(1, "b")}, api.VolumeWait_VOLUME_WAIT_INCUMBENT, "waiting until the task"},
		"another slot":     {[]change{on("b", attached), user(2, "b")}, attachment, "orphaned: another task has its volume"},
		"an older waiter":  {[]change{on("b", attached), user(2, "b", waits)}, attachment, "orphaned: another task has its volume"},
		"a shared volume":  {[]change{multiNode, on("b", attached), user(2, "b")}, admitted, "its volumes are attached"},
		"no plugin":        {[]change{lostPlugin}, attachment, "orphaned: its node no longer has the CSI plugin csi"},
		"a removed volume": {[]change{on("b", attached), isDeleted}, attachment, "orphaned: its volume was removed"},

		"an older waiter elsewhere": {[]change{shared, on("b", attached), user(2, "a", waits)}, attachment, "orphaned: another task"},
		"whose incumbent is here":   {[]change{shared, on("b", attached), user(2, "b"), user(2, "a", waits)}, admitted, "its volumes are"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(newStore(t, append(c.scene, user(1, "b", waits))...).Root(), sightings{})
			users := w.usersOf("v")
			got := w.admit(users[len(users)-1], now)
			says := got.Status.Message
			if got.Status.State == api.TaskState_ORPHANED {
				says = "orphaned: " + says
			} else if got.Status.Err != "" {
				says = "error: " + got.Status.Err
			}
			if got.VolumeWait != c.wait || !strings.HasPrefix(says, c.says) {
				t.Errorf("got %v and %q, want %v and %q", got.VolumeWait, says, c.wait, c.says)
			}
		})
	}
}
