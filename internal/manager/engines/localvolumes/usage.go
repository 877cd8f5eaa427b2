package localvolumes

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/engines/prune"
)

// sizesTimeout is how long an engine may take to read all directories of its volumes.
const sizesTimeout = 10 * time.Minute

// usage is an engine's answer to GET /system/df.
type usage struct {
	ImageUsage struct {
		TotalSize int64
		Items     []prune.Sharing
	}
	ContainerUsage struct{ Items []engineContainer }
	VolumeUsage    struct{ Items []engineVolume }
}

// measure asks an engine for the sizes of some types of objects. Engine 20.10 always measures all types.
func (h *host) measure(ctx context.Context, types ...string) (u usage, err error) {
	ctx, cancel := context.WithTimeout(ctx, sizesTimeout)
	defer cancel()
	err = h.ask(ctx, http.MethodGet, "/system/df", url.Values{"type": types, "verbose": {"true"}}, &u)
	return u, err
}

// UnmarshalJSON also reads the form that engines before API 1.52 send. Later ones have only the new form, so to miss that would make
// all volumes look absent.
func (u *usage) UnmarshalJSON(data []byte) error {
	type newForm usage
	return json.Unmarshal(data, &struct {
		*newForm
		LayersSize, Images, Containers, Volumes any
	}{(*newForm)(u), &u.ImageUsage.TotalSize, &u.ImageUsage.Items, &u.ContainerUsage.Items, &u.VolumeUsage.Items})
}

// describe fills in the sums of a result.
func (u *usage) describe(d *holdfast.NodeDisk) {
	d.Images = &holdfast.DiskUsage{Count: int64(len(u.ImageUsage.Items)), Bytes: u.ImageUsage.TotalSize}

	d.Containers = &holdfast.DiskUsage{}
	for _, c := range u.ContainerUsage.Items {
		if !c.isRelay() {
			d.Containers.Count++
			d.Containers.Bytes += max(c.SizeRw, 0) // -1 if it could not be measured
		}
	}

	d.Volumes = &holdfast.DiskUsage{}
	for _, v := range u.VolumeUsage.Items {
		if v.UsageData != nil && v.isLocal() {
			d.Volumes.Count++
			d.Volumes.Bytes += max(v.UsageData.Size, 0)
		}
	}
}
