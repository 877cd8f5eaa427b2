package stackapi

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/progress"
	"holdfast/internal/servicespec"
	"holdfast/manager/rules"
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
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err = w.Write(encoded)
	if err = cmp.Or(err, w.Close()); err != nil {
		return api.Release{}, fmt.Errorf("compress the request: %w", err)
	}
	sum := sha256.Sum256(encoded)
	return api.Release{Digest: sum[:], Request: compressed.Bytes(), Atomic: r.Atomic}, nil
}

// deployedRequest returns the request that a release was deployed from. It names the stored secrets and configs
// instead of containing their data.
func deployedRequest(r *api.Release) (*holdfast.DeployRequest, error) {
	request := &holdfast.DeployRequest{}
	zr, err := gzip.NewReader(bytes.NewReader(r.Request))
	if err == nil {
		var encoded []byte
		if encoded, err = io.ReadAll(zr); err == nil {
			err = request.Unmarshal(encoded)
		}
	}
	if err != nil {
		return nil, errkind.New(errkind.Internal, "its stored deploy request cannot be decoded: %v", err).
			On(store.Releases.Noun(), r.Annotations.Name).WithHint("deploy the stack from its Compose file again")
	}
	request.StagedSecrets, request.StagedConfigs = objectIDs(r.Secrets), objectIDs(r.Configs)
	return request, nil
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
	// Releases that do not fit into the transaction are removed by the next deployment.
	gone, kept := d.releases.surplus(min(len(d.releases)+1-p.maxHistory, store.MaxOperations-d.written))
	d.written += len(gone)
	if err := d.removeUnused(p, append(slices.Clone(kept), r), gone); err != nil {
		return err
	}
	if err := d.createRelease(r); err != nil {
		return err
	}
	if marked != nil {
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
	rules.KeepHomes(r, d.homes...)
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
	text = strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD")
	if len(text) > maxText {
		text = strings.ToValidUTF8(text[:maxText], "")
	}
	return text
}

// releases are the releases of a stack, the oldest first.
type releases []*api.Release

func readReleases(tx store.ReadTx, stack string) releases {
	return slices.SortedFunc(find(tx, store.Releases, store.ByStack(stack)), func(a, b *api.Release) int {
		return cmp.Compare(a.Number, b.Number)
	})
}

// usedBy returns the IDs of the secrets and configs that the given releases use.
func usedBy(some releases) map[string]bool {
	ids := map[string]bool{}
	for _, r := range some {
		for _, used := range [][]api.Release_Object{r.Secrets, r.Configs} {
			for _, o := range used {
				ids[o.ID] = true
			}
		}
	}
	return ids
}

// deployed returns the release that is deployed, or nil.
func (rs releases) deployed() *api.Release {
	if n := len(rs); n > 0 && !rs[n-1].Uninstalled {
		return rs[n-1]
	}
	return nil
}

// numbered returns the release with a number.
func (rs releases) numbered(stack string, n uint64) (*api.Release, error) {
	for _, r := range rs {
		if r.Number == n {
			return r, nil
		}
	}
	return nil, errkind.New(errkind.NotFound, "has no release %d", n).On("stack", stack).
		WithHint("old releases are removed; to list the others: ctl stack history %s", stack)
}

// succeeded returns the last release that has succeeded since the stack was removed, or nil. A failed deployment can go back to it.
func (rs releases) succeeded() *api.Release {
	for _, r := range slices.Backward(rs) {
		if r.Uninstalled {
			return nil
		}
		if r.SucceededAt != nil && !r.NeverPromoted {
			return r
		}
	}
	return nil
}

// surplus divides the releases into n old ones and those to keep. The last one that has succeeded is always kept.
func (rs releases) surplus(n int) (gone, kept releases) {
	good := rs.succeeded()
	for _, r := range rs {
		if len(gone) < n && r != good {
			gone = append(gone, r)
		} else {
			kept = append(kept, r)
		}
	}
	return gone, kept
}

// status returns the word for what has become of a release. judged says whether the managers find that out.
func (rs releases) status(r *api.Release, judged bool) string {
	switch {
	case r.Uninstalled:
		return "uninstalled"
	case r.Failure != "":
		return "failed"
	case r != rs.deployed():
		return "superseded"
	case judged && r.SucceededAt == nil:
		return "pending"
	}
	return "deployed"
}

// describe returns a release in the form of the API. judged is as for status.
func (rs releases) describe(r *api.Release, judged bool) *holdfast.Release {
	failure := r.Failure
	if r.RollbackWait != nil && r.Atomic && r == rs.deployed() {
		failure += "; " + progress.RollbackWaits(r.RollbackWait)
	}
	return &holdfast.Release{
		Number: r.Number, Status: rs.status(r, judged), At: r.Meta.CreatedAt, Actor: r.Actor, Message: r.Message,
		Revision: r.Meta.CreatedVersion.Index, RollbackOf: r.RollbackOf,
		Created: r.Created, Updated: r.Updated, Removed: r.Removed, Failure: failure, NeverPromoted: r.NeverPromoted, Aborted: r.Aborted,
	}
}

// expectation returns the value for checkExpected. With ignoresRecorded, it is the deployed release if that and all others since the
// expected one only record what docker has deployed. The managers write those some seconds after docker has returned.
func (rs releases) expectation(expect *uint64, ignoresRecorded bool) *uint64 {
	if expect == nil || !ignoresRecorded {
		return expect
	}
	isConflict := func(r *api.Release) bool { return r.Number > *expect && !r.Recorded && !r.Uninstalled }
	if now := rs.deployed(); now.GetNumber() > *expect && !slices.ContainsFunc(rs, isConflict) {
		return &now.Number
	}
	return expect
}

// checkExpected fails if another release is deployed than the caller expects. expect is nil if the caller accepts
// any, and 0 if none may be deployed.
func (rs releases) checkExpected(stack string, expect *uint64) error {
	now := rs.deployed()
	if expect == nil || *expect == now.GetNumber() {
		return nil
	}
	expected := fmt.Sprintf("release %d was expected", *expect)
	if *expect == 0 {
		expected = "no release was expected"
	}
	says := "no release is deployed"
	if now != nil {
		says = fmt.Sprintf("release %d is already deployed", now.Number)
		if now.Actor != "" {
			says += ", by " + now.Actor
		}
		if now.Message != "" {
			says += ": " + strconv.Quote(now.Message)
		}
	}
	return (&errkind.Error{
		Kind: errkind.OutOfSequence, Field: "expect_release", Seen: *expect, Now: now.GetNumber(),
		Msg: says + "; " + expected,
	}).On("stack", stack).WithHint("check what is deployed now, and repeat the deployment based on that")
}
