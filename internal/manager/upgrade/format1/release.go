package format1

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/id"
	"holdfast/internal/wire/descriptors"
)

const (
	bodyGzip    = 1        // first byte of a body: gzip of JSON follows
	maxBodySize = 32 << 20 // after decompression
)

// Release is a release of a stack. Its JSON is a line of what "ctl stack export" printed.
type Release struct {
	Stack  string            `json:"name"`
	Number uint64            `json:"number,string"`
	Status string            `json:"status"`
	Labels map[string]string `json:"labels"`
	Body   []byte            `json:"body"`
	Digest string            `json:"digest"`
	Parts  []string          `json:"-"` // IDs of the secrets that store it
}

// ParseExport reads the output of "ctl stack export".
func ParseExport(data []byte) ([]*Release, error) {
	var all []*Release
	lines := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(data, []byte("\uFEFF")))) // editors may add a byte order mark
	for {
		r := &Release{}
		switch err := lines.Decode(r); {
		case errors.Is(err, io.EOF):
			return all, nil
		case err != nil:
			return nil, errkind.New(errkind.Invalid, "record %d: %v", len(all)+1, err)
		case r.Stack == "" || r.Number == 0 || r.Status == "" || !r.intact():
			return nil, errkind.New(errkind.Invalid, "record %d is not a complete release, or does not match its digest", len(all)+1)
		}
		all = append(all, r)
	}
}

func (r *Release) intact() bool { return r.Digest == fmt.Sprintf("sha256:%x", sha256.Sum256(r.Body)) }

// Deployed reports whether this was the current release of its stack.
func (r *Release) Deployed() bool { return r.Status == "deployed" }

// Summary returns what is known about the release without its body.
func (r *Release) Summary() *api.Release {
	count := func(label string) uint32 { return uint32(number(r.Labels[label])) }
	revision := api.Version{Index: number(r.Labels["revision"])}
	out := &api.Release{
		Meta:   api.Meta{Version: revision, CreatedVersion: revision, SpecVersion: revision, Generation: 1, Changes: 1},
		Number: r.Number, Actor: r.Labels["actor"], Message: r.Labels["message"], RollbackOf: number(r.Labels["rollback_of"]),
		Created: count("created"), Updated: count("updated"), Removed: count("removed"),
	}
	if at, err := time.Parse(time.RFC3339Nano, r.Labels["at"]); err == nil {
		out.Meta.CreatedAt = &types.Timestamp{Seconds: at.Unix(), Nanos: int32(at.Nanosecond())}
		out.Meta.UpdatedAt = out.Meta.CreatedAt
	}
	switch r.Status {
	case "deployed", "superseded":
	case "uninstalled", "uninstalling":
		out.Uninstalled = true
	default: // a database also recorded deployments that were never committed
		out.Failure = fmt.Sprintf("its status was %q before the migration", r.Status)
	}
	return out
}

// Uses returns the IDs of the stack's secrets and configs that the release uses.
func (r *Release) Uses() []string {
	var all []string
	for i := 0; ; i++ {
		ids, ok := r.Labels["objects."+strconv.Itoa(i)]
		if !ok {
			return all
		}
		for ; len(ids) >= id.Length; ids = ids[id.Length:] {
			all = append(all, ids[:id.Length])
		}
	}
}

// Request returns what was deployed. Its StagedSecrets and StagedConfigs have the names of objects, where today's have IDs.
// Errors never quote the body, since environment variables may hold passwords.
func (r *Release) Request(converter descriptors.JSON) (*holdfast.DeployRequest, error) {
	if len(r.Body) == 0 || r.Body[0] != bodyGzip || !r.intact() {
		return nil, damaged("its body is incomplete or does not match its digest")
	}
	var content struct {
		Request json.RawMessage `json:"request"`
		Compose string          `json:"compose"`
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(r.Body[1:]))
	if err != nil || json.NewDecoder(io.LimitReader(unpacked, maxBodySize)).Decode(&content) != nil {
		return nil, damaged("its body is not compressed JSON")
	}
	request := &holdfast.DeployRequest{}
	if converter.Unmarshal(content.Request, request) != nil || request.Name != r.Stack {
		return nil, damaged("its body is not a deployment of this stack")
	}
	request.Compose = content.Compose
	return request, nil
}
