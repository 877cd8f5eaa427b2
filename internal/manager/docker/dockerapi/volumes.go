package dockerapi

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/moby/moby/api/types/volume"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/convert"
	"holdfast/internal/model/selector"
)

// sinceClusterVolumes is the first version that has cluster volumes.
const sinceClusterVolumes convert.Version = 42

// volumeList is the answer to GET /volumes. The engine's volumes keep whatever fields its version has.
type volumeList struct {
	Volumes  []any
	Warnings []string
}

// onlyLocalVolumes reports whether the engine alone is to answer. Its volumes do not depend on the state of the cluster.
func (q *request) onlyLocalVolumes() bool {
	return q.version < sinceClusterVolumes || q.engine != nil && q.state.check() != nil
}

func (s *Server) listVolumes(ctx context.Context, q *request) error {
	if q.onlyLocalVolumes() {
		return s.passOn(ctx, q)
	}
	if err := q.state.check(); err != nil {
		return err
	}
	f, err := q.filters("name", "label", "driver", "dangling")
	if err != nil {
		return err
	}
	matches, err := volumeFilter(f)
	if err != nil {
		return err
	}
	var all volumeList
	if q.engine != nil {
		if _, err := q.ask(ctx, "/volumes", &all); err != nil {
			all = volumeList{Warnings: []string{"the local volumes are missing: " + err.Error()}}
		}
	}
	all.Volumes = onlyLocal(all.Volumes)
	for o, err := range s.client.Find(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_VOLUME}) {
		if err != nil {
			return err
		}
		if v, ok := o.Value().(*api.Volume); ok && matches(v) {
			all.Volumes = append(all.Volumes, convert.Volume(v))
		}
	}
	return q.reply(http.StatusOK, all)
}

// onlyLocal leaves out the cluster volumes that a manager engine lists, too.
func onlyLocal(volumes []any) []any {
	local := []any{}
	for _, v := range volumes {
		if fields, ok := v.(map[string]any); ok && fields["ClusterVolume"] == nil {
			local = append(local, v)
		}
	}
	return local
}

// volumeFilter returns a test for the filters. A cluster volume is never dangling: it has no container between two tasks, and scripts
// remove whatever that filter lists.
func volumeFilter(f selector.Filters) (func(*api.Volume) bool, error) {
	dangling := false
	for i, text := range f["dangling"] {
		var err error
		dangling, err = strconv.ParseBool(text)
		if err != nil || i > 0 {
			return nil, failure(http.StatusBadRequest, "invalid filter 'dangling': must be either true or false")
		}
	}
	return func(v *api.Volume) bool {
		a := v.Spec.Annotations
		named := f.Matches("name", func(pattern string) bool {
			found, err := regexp.MatchString(pattern, a.Name)
			return found && err == nil || pattern == a.Name
		})
		return !dangling && named && f.HasLabels(a.Labels) &&
			f.Matches("driver", func(name string) bool {
				return clustervolume.PluginName(name) == clustervolume.PluginName(v.Spec.Driver.GetName())
			})
	}, nil
}

// findVolume returns the cluster volume that a request names, or nil if the engine is to answer. As in Docker, a local volume comes first.
func (s *Server) findVolume(ctx context.Context, q *request) (*api.Volume, error) {
	if q.onlyLocalVolumes() {
		return nil, nil
	}
	if err := q.state.check(); err != nil {
		return nil, err
	}
	var local struct{ ClusterVolume any }
	_, localErr := q.ask(ctx, "/volumes/"+q.name, &local)
	if localErr == nil && local.ClusterVolume == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	v, err := resolve[*api.Volume](ctx, s, q.name)
	unsure := localErr != nil && translate(localErr).status != http.StatusNotFound
	switch {
	case errkind.Is(err, errkind.NotFound) && q.engine != nil:
		return nil, nil
	case err == nil && unsure && q.Method == http.MethodDelete && v.ID != q.name: // the client may mean a local volume with that name
		return nil, localErr
	}
	return v, err
}

func (s *Server) inspectVolume(ctx context.Context, q *request) error {
	v, err := s.findVolume(ctx, q)
	if err != nil {
		return err
	}
	if v == nil {
		return s.passOn(ctx, q)
	}
	return q.reply(http.StatusOK, convert.Volume(v))
}

func (s *Server) createVolume(ctx context.Context, q *request) error {
	if q.version < sinceClusterVolumes {
		return s.passOn(ctx, q)
	}
	var in volume.CreateRequest
	if err := q.decode(&in); err != nil {
		return err
	}
	if in.ClusterVolumeSpec == nil {
		q.Header.Set("Content-Type", jsonType) // decode has replaced an empty body
		return s.passOn(ctx, q)
	}
	spec, err := convert.VolumeSpec(&in)
	if err = cmp.Or(q.state.check(), err); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	v := &api.Volume{Spec: *spec}
	if err := s.create(ctx, v); err != nil {
		return err
	}
	if v, err = resolve[*api.Volume](ctx, s, v.ID); err != nil {
		return err
	}
	return q.reply(http.StatusCreated, convert.Volume(v))
}

func (s *Server) updateVolume(ctx context.Context, q *request) error {
	var in struct{ Spec *volume.ClusterVolumeSpec }
	version, err := q.decodeUpdate("volume", &in)
	if err != nil {
		return err
	}
	v, err := resolve[*api.Volume](ctx, s, q.name)
	if err != nil {
		return err
	}
	if err := convert.UpdateVolumeSpec(&v.Spec, in.Spec); err != nil {
		return err
	}
	_, err = s.client.Control().UpdateVolume(ctx, &api.UpdateVolumeRequest{VolumeID: v.ID, VolumeVersion: version, Spec: &v.Spec})
	return q.done(http.StatusOK, err)
}

func (s *Server) removeVolume(ctx context.Context, q *request) error {
	force := q.flag("force")
	v, err := s.findVolume(ctx, q)
	switch {
	case force && errkind.Is(err, errkind.NotFound):
		return q.done(http.StatusNoContent, nil)
	case err != nil:
		return err
	case v == nil:
		return s.passOn(ctx, q)
	case v.ID != q.name && !strings.EqualFold(v.Spec.Annotations.Name, q.name): // a mistyped name must not delete another volume's data
		return failure(http.StatusNotFound, "volume %s not found: to remove a cluster volume, use its name or its whole ID", q.name)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, err = s.client.Control().RemoveVolume(ctx, &api.RemoveVolumeRequest{VolumeID: v.ID, Force: force})
	return q.done(http.StatusNoContent, err)
}
