package metrics

import (
	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/orchestration/servicestate"
)

// volumeFamilies returns the metrics of single cluster volumes.
func volumeFamilies() []family {
	return []family{
		perVolume("holdfast_volume_state", "Always 1. The labels have the state and the availability of a cluster volume.",
			func(o *api.Volume, emit emit) { emit(1, clustervolume.State(o), display.Word(o.Spec.Availability)) }, "state", "availability"),
		perVolume("holdfast_volume_attachments", "Number of nodes to which a cluster volume is attached, or is being attached or detached.",
			func(o *api.Volume, emit emit) { emit(float64(len(o.PublishStatus))) }),
		perVolume("holdfast_volume_failing", "1 if the last call of a cluster volume's driver has failed, and otherwise 0.",
			func(o *api.Volume, emit emit) {
				if clustervolume.Failure(o) != "" {
					emit(1)
				} else {
					emit(0)
				}
			}),
	}
}

// perVolume makes a family with the labels of a volume, followed by more.
func perVolume(name, help string, read func(*api.Volume, emit), more ...string) family {
	return gauge(name, help+leaderOnly, func(v *view, emit emit) {
		for _, o := range v.objects.volumes {
			read(o, func(value float64, labels ...string) {
				own := []string{labelValue(o.ID), labelValue(o.Spec.Annotations.Name), labelValue(o.Spec.Driver.GetName())}
				emit(value, append(own, labels...)...)
			})
		}
	}, append([]string{"id", "volume", "driver"}, more...)...)
}

func volumeUrgency(o *api.Volume) servicestate.Level {
	switch {
	case clustervolume.Failure(o) != "":
		return servicestate.Failure
	case o.PendingDelete, o.VolumeInfo == nil:
		return servicestate.InProgress
	}
	return servicestate.Good
}
