package cluster

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command/values"
)

// quotaUse says how much of a resource quota is in use. The kind is empty for all resources together.
type quotaUse struct {
	Kind       string `json:"kind"`
	UsedBytes  uint64 `json:"usedBytes,string"`
	QuotaBytes uint64 `json:"quotaBytes,string"`
}

// parseQuota parses [KIND=]SIZE, and returns the change to the cluster's spec.
func parseQuota(text string) (func(*api.ClusterSpec), error) {
	kind, size, hasKind := strings.Cut(strings.ToLower(text), "=")
	if !hasKind {
		size = text
	} else if kind == "" {
		return nil, fmt.Errorf("%q names no kind", text)
	}
	parsed, err := values.ParseBytes(size)
	if err != nil {
		return nil, err
	}
	bytes := uint64(parsed) //nolint:gosec // not negative
	return func(s *api.ClusterSpec) {
		q := cmp.Or(s.ResourceQuota, &api.ResourceQuota{})
		switch {
		case !hasKind:
			q.Bytes = bytes
		case bytes == 0:
			delete(q.KindBytes, kind)
		case q.KindBytes == nil:
			q.KindBytes = map[string]uint64{kind: bytes}
		default:
			q.KindBytes[kind] = bytes
		}
		s.ResourceQuota = q
		if q.Size() == 0 {
			s.ResourceQuota = nil
		}
	}, nil
}
