package dispatcher_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/api"
)

func TestReadOnlyVolumeIsMountedReadOnly(t *testing.T) {
	for sharing, want := range map[api.VolumeAccessMode_Sharing]string{
		api.VolumeAccessMode_READ_ONLY: "noatime,ro", api.VolumeAccessMode_ONE_WRITER: "noatime",
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			w := f.join("n")
			f.withVolume(func(v *api.Volume) {
				mount := &api.VolumeAccessMode_MountVolume{MountFlags: []string{"noatime"}}
				v.Spec.AccessMode = &api.VolumeAccessMode{Sharing: sharing, AccessType: &api.VolumeAccessMode_Mount{Mount: mount}}
			})
			f.assignWithVolume("t", api.TaskState_RUNNING)
			w.begin()

			m, err := w.assignments().Recv()
			if err != nil {
				t.Fatal(err)
			}
			var flags []string
			for _, c := range m.Changes {
				flags = append(flags, c.Assignment.GetVolume().GetAccessMode().GetMount().GetMountFlags()...)
			}
			if got := strings.Join(flags, ","); got != want {
				t.Errorf("%v: the engine gets the flags %q, want %q", sharing, got, want)
			}
		})
	}
}
