package localvolumes

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/distribution/reference"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/manager/rules/validate"
	"holdfast/manager/state/store"
)

// These bound the pull of an image by the target of a move, and the reports of its progress.
const (
	pullLimit      = 30 * time.Minute
	maxPullReports = 256 << 20
)

// checkCanStart fails if an engine would reject the tasks that move to it. The managers know neither its images nor its directories, and
// after the move it would be too late.
func (o *operation) checkCanStart(ctx context.Context, tx store.ReadTx, h *host, moves []*holdfast.HomeMove) error {
	var binds []*api.Mount
	for _, m := range moves {
		s := store.Services.Get(tx, m.ServiceID)
		if s == nil || s.Spec.Task.GetContainer() == nil {
			continue
		}
		if err := o.provideImage(ctx, h, s.Spec.Task.GetContainer()); err != nil {
			return errkind.Naming(err, store.Services.Noun(), m.Service)
		}

		for _, mount := range s.Spec.Task.GetContainer().Mounts {
			if mount.GetType() == api.Mount_BIND && !mount.BindOptions.GetCreatemountpoint() {
				source := validate.SourceIn(mount, copies.TaskIn(s, m.Slot), h.node)
				binds = append(binds, &api.Mount{Type: api.Mount_BIND, Source: source, Readonly: true})
			}
		}
	}
	if len(binds) == 0 {
		return nil
	}

	// The engine refuses a relay with these mounts just as it would refuse the task.
	probe, err := o.mount(ctx, ctx, h, binds)
	probe.unmount()
	return err
}

// provideImage sees to it that an engine has an image. The task then also starts sooner.
func (o *operation) provideImage(ctx context.Context, h *host, c *api.ContainerSpec) error {
	inspect := func() error { return h.ask(ctx, http.MethodGet, "/images/"+c.Image+"/json", nil, nil) }
	if err := inspect(); !errkind.Is(err, errkind.NotFound) {
		return err
	}

	o.notice("node %s is pulling the image %s", h.name, c.Image)
	why := h.pull(ctx, c)
	if err := inspect(); !errkind.Is(err, errkind.NotFound) {
		return err
	}
	return errkind.New(errkind.Refused, "node %s lacks the image %s, and cannot pull it: %s", h.name, c.Image, why).
		WithHint("load the image on that node; if it is private, store the credentials with: ctl service update --with-registry-auth")
}

// pull asks an engine to pull an image, and returns the reason for the case that this has failed.
func (h *host) pull(ctx context.Context, c *api.ContainerSpec) string {
	named, err := reference.ParseDockerRef(c.Image) // without a tag, the engine would pull all tags
	if err != nil || strings.HasPrefix(c.Image, "sha256:") {
		return "no registry has an image with such a name"
	}

	ctx, cancel := context.WithTimeout(ctx, pullLimit)
	defer cancel()
	at := &url.URL{Scheme: "http", Host: "engine", Path: "/images/create", RawQuery: url.Values{"fromImage": {named.String()}}.Encode()}
	header := http.Header{"X-Registry-Auth": {c.PullOptions.GetRegistryAuth()}}
	reply, err := h.engine.RoundTrip((&http.Request{Method: http.MethodPost, URL: at, Header: header}).WithContext(ctx))
	if err != nil {
		return err.Error()
	}
	defer reply.Body.Close()

	// A failure is either the whole answer, or the last of many reports of progress.
	var last struct{ Message, Error string }
	for reports := json.NewDecoder(io.LimitReader(reply.Body, maxPullReports)); err == nil; {
		err = reports.Decode(&last)
	}
	return cmp.Or(last.Error, last.Message, "the engine has given no reason")
}
