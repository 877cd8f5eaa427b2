package format1

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// A release was stored as a record of several objects: a head, whose labels describe it, the chunks of its body, and a mark while it was
// deployed. Managers used secrets for the releases of stacks. Other programs, such as those with Helm's SDK, used configs.
const (
	recordLabel    = "holdfast.release." // prefix of all labels of these objects
	stackNamespace = "stacks"
)

func recordField(o api.StoreObject, name string) string {
	return o.Annotated().Labels[recordLabel+name]
}

// StoredReleases returns the releases of stacks that the state holds. With a release driver other than "object", these may be only the
// deployed ones.
func (s *State) StoredReleases() []*Release {
	secrets, byName := All[*api.Secret](s), map[string]*api.Secret{}
	for _, o := range secrets {
		byName[o.Spec.Annotations.Name] = o
	}
	var all []*Release
	for _, o := range secrets {
		if recordField(o, "part") == "head" && recordField(o, "namespace") == stackNamespace {
			all = append(all, storedRelease(o, byName))
		}
	}
	return all
}

// storedRelease assembles a release from its head and chunks. If a chunk is missing, Release.Request reports it.
func storedRelease(head *api.Secret, secrets map[string]*api.Secret) *Release {
	r := &Release{
		Stack: recordField(head, "name"), Number: number(recordField(head, "revision")), Status: recordField(head, "status"),
		Digest: recordField(head, "digest"), Labels: map[string]string{}, Parts: []string{head.ID},
	}
	for key, value := range head.Spec.Annotations.Labels {
		if own, ok := strings.CutPrefix(key, recordLabel+"label."); ok {
			r.Labels[own] = value
		}
	}
	r.Labels["at"] = cmp.Or(r.Labels["at"], recordField(head, "created"))
	r.Labels["revision"] = cmp.Or(r.Labels["revision"], strconv.FormatUint(head.Meta.CreatedVersion.Index, 10))
	for i := range number(recordField(head, "chunks")) {
		chunk := secrets[partName("chunk", recordField(head, "upload"), strconv.FormatUint(i, 10))]
		if chunk == nil {
			break
		}
		r.Body, r.Parts = append(r.Body, chunk.Spec.Data...), append(r.Parts, chunk.ID)
	}
	if mark := secrets[partName("mark", stackNamespace, r.Stack)]; mark != nil && r.Deployed() {
		r.Parts = append(r.Parts, mark.ID)
	}
	return r
}

// partName returns the name of an object that is a part of a record.
func partName(part string, words ...string) string {
	sum := sha256.Sum256([]byte(part + "\x00" + strings.Join(words, "\x00")))
	return "release-" + part[:1] + "-" + strings.ToLower(base32.HexEncoding.WithPadding(base32.NoPadding).EncodeToString(sum[:]))
}

// UpgradeRecords gives records in configs the labels that contrib/release/driver/configs reads. It also drops the earlier versions of
// all parts of records, which are bookkeeping, and no specs that somebody could go back to.
func (s *State) UpgradeRecords() {
	for key, o := range s.Objects {
		if key.Kind != holdfast.Kind_KIND_CONFIG || recordField(o, "part") != "head" || recordField(o, "form") != "1" {
			continue
		}
		labels := o.Annotated().Labels
		labels[recordLabel+"format"] = "1"
		for _, obsolete := range []string{"form", "overlap", "mark"} {
			delete(labels, recordLabel+obsolete)
		}
	}
	s.Versions = slices.DeleteFunc(s.Versions, func(v Version) bool { return recordField(v.Object, "part") != "" })
}

// number parses a label. Labels were left out for 0.
func number(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0
	}
	return n
}
