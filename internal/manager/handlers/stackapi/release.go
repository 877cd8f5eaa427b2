package stackapi

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// newRelease returns the release for a request, with all that is known before the transaction. The release contains
// the request without the data of secrets and configs, and without credentials for registries.
func newRelease(r *holdfast.DeployRequest) (api.Release, error) {
	kept := &holdfast.DeployRequest{
		Name: r.Name, Services: slices.Clone(r.Services), Networks: r.Networks, Secrets: slices.Clone(r.Secrets), Configs: slices.Clone(r.Configs),
		ExternalNetworks: r.ExternalNetworks, ExternalSecrets: r.ExternalSecrets, ExternalConfigs: r.ExternalConfigs,
		Volumes: r.Volumes, KeepOthers: r.KeepOthers, Compose: r.Compose,
	}
	for i := range kept.Services {
		kept.Services[i].Task = *servicespec.WithoutCredentials(&kept.Services[i].Task)
	}
	for i := range kept.Secrets {
		kept.Secrets[i].Data = nil
	}
	for i := range kept.Configs {
		kept.Configs[i].Data = nil
	}
	encoded, err := kept.Marshal()
	if err != nil {
		return api.Release{}, fmt.Errorf("encode the request: %w", err)
	}
	compressed, err := compress(encoded)
	if err != nil {
		return api.Release{}, fmt.Errorf("compress the request: %w", err)
	}
	sum := sha256.Sum256(encoded)
	return api.Release{Digest: sum[:], Request: compressed, Atomic: r.Atomic}, nil
}

func compress(data []byte) ([]byte, error) {
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err := w.Write(data)
	err = cmp.Or(err, w.Close())
	return compressed.Bytes(), err
}

func decompress(compressed []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// deployedRequest returns the request that a release was deployed from. It names the stored secrets and configs
// instead of containing their data.
func deployedRequest(r *api.Release) (*holdfast.DeployRequest, error) {
	request := &holdfast.DeployRequest{}
	encoded, err := decompress(r.Request)
	if err == nil {
		err = request.Unmarshal(encoded)
	}
	if err != nil {
		return nil, errkind.New(errkind.Internal, "its stored deploy request cannot be decoded: %v", err).
			On(store.Releases.Noun(), r.Annotations.Name).WithHint("deploy the stack from its Compose file again")
	}
	request.StagedSecrets, request.StagedConfigs = objectIDs(r.Secrets), objectIDs(r.Configs)
	return request, nil
}

// SpecsOf returns the specs that a rollback can take from a release: those that it has deployed, and those with which it is taken back.
func SpecsOf(r *api.Release) (specs []*api.ServiceSpec, _ error) {
	request, err := deployedRequest(r)
	if err != nil {
		return nil, err
	}
	for i := range request.Services {
		specs = append(specs, &request.Services[i])
	}

	if u := decodeUndo(r.Undo); u != nil {
		specs = slices.AppendSeq(specs, maps.Values(u.changes.Before.GetServices()))
		specs = slices.AppendSeq(specs, maps.Values(u.changes.Replaced))
	}
	return specs, nil
}

// objectIDs maps the names of secrets or configs in a request to the IDs of their objects.
func objectIDs(used []api.Release_Object) map[string]string {
	ids := map[string]string{}
	for _, o := range used {
		if o.Name != "" {
			ids[o.Name] = o.ID
		}
	}
	return ids
}

// writeRelease writes the new release, unless it would be equal to the deployed one. It also removes surplus
// releases, and the secrets and configs that no release uses anymore.
func (d *deployment) writeRelease(p *plan, r *api.Release) error {
	now := d.releases.deployed()
	if d.written == 0 && sameRelease(now, r) && suffices(now, r) {
		d.release = now.Number
		return d.removeUnused(p, d.releases, nil)
	}
	if err := d.checkRoom(); err != nil {
		return err
	}
	d.written++ // the new release
	marked := d.markUnpromoted(r)
	var err error
	if r.Undo, err = d.newUndo(p, r, cmp.Or(marked, now)); err != nil {
		return err
	}
	gone, kept := d.dropReleases(p, r)
	if marked != nil {
		marked.Undo = nil // no rollback returns to it, and the transaction may need the room
		d.bytes += marked.Size()
	}
	if err := d.removeUnused(p, append(slices.Clone(kept), r), gone); err != nil {
		return err
	}
	if err := d.createRelease(r); err != nil {
		return err
	}
	if marked != nil && !slices.Contains(gone, now) {
		if _, err := store.Releases.Update(d.tx, marked); err != nil {
			return err
		}
	}
	for _, old := range gone { // last, because replay relies on it
		if _, err := store.Releases.Delete(d.tx, old.ID); err != nil {
			return err
		}
	}
	return nil
}

// dropReleases divides the stack's releases into those that go when another is added, and those to keep.
func (d *deployment) dropReleases(p *plan, next *api.Release) (gone, kept releases) {
	kept = d.releases
	// A tool that scales often must not push the real releases out of the history.
	if now := kept.deployed(); next.Undo.GetOnlyScales() && now.GetUndo().GetOnlyScales() {
		gone, kept = releases{now}, kept[:len(kept)-1]
	}
	// Releases that do not fit into the transaction are removed by the next deployment.
	old, kept := kept.surplus(min(len(kept)+1-p.maxHistory, store.MaxOperations-d.written-len(gone)))
	d.written += len(gone) + len(old)
	return append(gone, old...), kept
}

// suffices reports whether the deployed release does for a request that deploys the same. After a failure, people want another try.
func suffices(now, r *api.Release) bool {
	return now.Failure == "" && (now.SucceededAt != nil || now.Atomic || !r.Atomic)
}

// sameRelease reports whether a release deploys the same as the deployed one, which may be nil.
func sameRelease(now, r *api.Release) bool {
	return now != nil && bytes.Equal(now.Digest, r.Digest) &&
		slices.EqualFunc(now.Secrets, r.Secrets, sameObject) && slices.EqualFunc(now.Configs, r.Configs, sameObject)
}

func sameObject(a, b api.Release_Object) bool { return a.Equal(&b) }

// createRelease fills in what is only known inside the transaction, and stores the release.
func (d *deployment) createRelease(r *api.Release) error {
	r.Number = 1
	if n := len(d.releases); n > 0 {
		r.Number = d.releases[n-1].Number + 1
	}
	r.Annotations = api.Annotations{
		Name: fmt.Sprintf("%s.%d", d.stack, r.Number), Labels: map[string]string{store.StackLabel: d.stack},
	}
	r.Actor, r.Message = plainText(d.request.Caller), plainText(d.request.Message)
	counts := map[holdfast.StackChange_Action]uint32{}
	for _, c := range d.changes {
		counts[c.Action]++
	}
	r.Created, r.Updated = counts[holdfast.StackChange_CREATED], counts[holdfast.StackChange_UPDATED]
	r.Removed = counts[holdfast.StackChange_REMOVED]
	d.release = r.Number
	record := r.Undo
	r.Undo = nil
	if d.hasRoomFor(r, record) {
		r.Undo = record
	}
	d.bytes += r.Size()
	if r.Size() > store.MaxObjectBytes-outcomeRoom {
		return tooLarge(d.stack, "1 MiB", "use a shorter Compose file, or divide it into several stacks",
			"the release has %d bytes, at most 1 MiB are allowed; it contains the Compose file and all specs", r.Size()+outcomeRoom)
	}
	_, err := store.Releases.Create(d.tx, r)
	return err
}

const (
	// maxText is the maximum size of a release's actor, message and failure, in bytes each.
	maxText = 2 << 10
	// outcomeRoom is the room that a new release leaves for its outcome, and for what the store adds.
	outcomeRoom = maxText + 1<<10
)

// plainText makes a text safe to show: short, valid UTF-8, and without NUL.
func plainText(text string) string {
	return display.CutBytes(strings.ReplaceAll(text, "\x00", "\uFFFD"), maxText, "")
}
