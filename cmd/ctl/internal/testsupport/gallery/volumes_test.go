package gallery

import (
	"errors"

	"holdfast/api/holdfast"
)

// onVolumes answers an operation on local volumes, and changes nothing. The tests with real engines check what the operations do.
func (e *engines) onVolumes(o *holdfast.VolumeOperation, stream holdfast.Containers_OpenServer) error {
	responses := []*holdfast.ContainerResponse{{Begun: &holdfast.ContainerBegun{}}}
	report := func(r holdfast.VolumeResult) { responses = append(responses, &holdfast.ContainerResponse{Result: &r}) }
	copied := func() {
		responses = append(responses, &holdfast.ContainerResponse{Progress: &holdfast.VolumeProgress{Volume: "shop_data", Bytes: 300 << 20}})
		report(holdfast.VolumeResult{Copied: &holdfast.CopiedVolume{Name: "shop_data", Files: 1270, Bytes: 412 << 20}})
	}

	switch move := o.GetMove(); {
	case o.GetList() != nil:
		size := int64(-1)
		if o.GetList().Sizes {
			size = 412 << 20
		}
		report(holdfast.VolumeResult{Node: &holdfast.NodeVolumes{NodeID: "a", Node: "host10", Volumes: []*holdfast.ListedVolume{
			{Name: "shop_data", Users: []string{"shop_db.1"}, Bytes: size},
		}}})
		report(holdfast.VolumeResult{Node: &holdfast.NodeVolumes{
			NodeID: "b", Node: "host3", Error: "node host3: is down",
			Volumes: []*holdfast.ListedVolume{{Name: "shop_data", State: holdfast.ListedVolume_EARLIER, Bytes: -1}},
		}})
	case o.GetSurvey() != nil, o.GetPrune() != nil:
		for _, d := range disksFor(o, e.began) {
			report(holdfast.VolumeResult{Disk: d})
		}
	case o.GetSave() != nil, o.GetLoad() != nil:
		copied()
	case move != nil:
		if !move.DryRun {
			copied()
		}
		volumes := []string{"shop_data"}
		report(holdfast.VolumeResult{Move: &holdfast.MovePlan{Volumes: volumes, ToNodeID: move.Node, Moves: []*holdfast.HomeMove{
			{ServiceID: move.ServiceID, Service: "shop_db", Slot: 1, Volumes: volumes, From: "host10", To: "host2"},
		}}})
	}

	var errs []error
	for _, r := range responses {
		errs = append(errs, stream.Send(r))
	}
	return errors.Join(errs...)
}
