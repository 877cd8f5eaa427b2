package servicelabel

import (
	"strconv"

	"holdfast/api"
)

// HasCacheVolumes reports whether a service declares that its local volumes are only caches, so that its slots lose nothing if they move.
func HasCacheVolumes(spec *api.ServiceSpec) bool {
	declared, _ := strconv.ParseBool(spec.Annotations.Labels[CacheVolumes]) // Ignored reports any other text
	return declared
}
