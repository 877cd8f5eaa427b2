package validate

import (
	"fmt"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

const (
	minNanoCPUs    = 1_000_000 // 0.001 CPUs
	minMemoryBytes = 4 << 20
	nanosPerCPU    = 1e9

	noSwappiness  = -1
	maxSwappiness = 100
	noSwapLimit   = -1
)

// Resources checks limits and reservations. r may be nil.
func Resources(path string, r *api.ResourceRequirements) error {
	if r == nil {
		return nil
	}
	if len(r.Limits.GetGeneric()) > 0 {
		return errkind.Field(path+".limits.generic", "is not supported").
			WithHint("generic resources can only be reserved")
	}
	if v := r.SwapBytes; v != nil && v.Value < noSwapLimit {
		return errkind.Field(path+".swap_bytes", "is %d, must be -1 (no limit) or more", v.Value)
	}
	if v := r.MemorySwappiness; v != nil && (v.Value < noSwappiness || v.Value > maxSwappiness) {
		return errkind.Field(path+".memory_swappiness", "is %d, must be from -1 to 100", v.Value)
	}
	if err := checkAmounts(path+".limits", r.Limits); err != nil {
		return err
	}
	return checkAmounts(path+".reservations", r.Reservations)
}

func checkAmounts(path string, r *api.Resources) error {
	switch {
	case r == nil:
		return nil
	case r.NanoCPUs != 0 && r.NanoCPUs < minNanoCPUs:
		return errcode.TooLittleCPU.At(path+".nano_cpus", float64(r.NanoCPUs)/nanosPerCPU)
	case r.MemoryBytes != 0 && r.MemoryBytes < minMemoryBytes:
		return errcode.TooLittleMemory.At(path+".memory_bytes", r.MemoryBytes)
	}
	return checkGeneric(path+".generic", r.Generic)
}

// checkGeneric checks reserved generic resources. What a stock swarm accepts gets a warning from package specwarn instead.
func checkGeneric(path string, resources []*api.GenericResource) error {
	for i, r := range resources {
		if r.GetResource() == nil {
			return errcode.Empty.At(fmt.Sprintf("%s[%d]", path, i))
		}
	}
	return nil
}
