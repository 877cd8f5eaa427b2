package kinds

import (
	"bytes"
	"encoding/json"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/id"
	"holdfast/internal/scope"
)

// This file tells the sessions and leaderships of Holdfast's clients from the items that a program keeps in the same kinds. No stored field
// says that, so the decision rests on what the clients of all releases store:
//
//	client     name of a session                        value of a session or a leadership
//	Go         ID, or the prefix of its user and an ID   {"host": …, "pid": …}, and "value" after LeadAs
//	HTTP API   that prefix, and an ID or a digest        {} or {"value": …}
//
// An item that looks the same counts as a session or a leadership, because a lost fence does more harm than a refused write.

// EndsWithRestore reports whether a resource stands for a session or a leadership. A restore ends those, because their holders may have
// made writes that it has lost, or may have been deposed since the backup. It is false for nil.
func EndsWithRestore(r *api.Resource) bool { return isSession(r) || IsLeadership(r) }

// IsLeadership reports whether a resource stands for a leadership. It is false for nil.
//
// A write can replace the value of a leadership with any other. That ends the leadership, and leaves an ordinary item.
func IsLeadership(r *api.Resource) bool {
	return Expires(r) && strings.EqualFold(r.Kind, scope.LeaderKind) && describesHolder(r.Payload.GetValue())
}

func isSession(r *api.Resource) bool {
	if !Expires(r) || !strings.EqualFold(r.Kind, scope.SessionKind) {
		return false
	}

	// A session outlives a change of its value, so the name decides wherever it can. A mere ID may also be a program's own token.
	const digestLength = 32
	name, hasPrefix := scope.CutSessionPrefix(r.Annotations.Name)
	if hasPrefix {
		isDigest := len(name) == digestLength && strings.Trim(name, "0123456789abcdef") == ""
		return id.Valid(name) || isDigest
	}
	return id.Valid(name) && describesHolder(r.Payload.GetValue())
}

// maxDecodedHolder limits the work of describesHolder, which runs under the write lock for each precondition.
const maxDecodedHolder = 4 << 10

// describesHolder reports whether a value is one that a client stores for a session or a leadership.
func describesHolder(value []byte) bool {
	switch {
	case len(value) == 0: // it has no data of a program
		return true
	case len(value) > maxDecodedHolder: // the clients write compact JSON, with the fields in this order
		return bytes.HasPrefix(value, []byte(`{"host":"`)) || bytes.HasPrefix(value, []byte(`{"value":`))
	}

	var fields map[string]json.RawMessage
	if json.Unmarshal(value, &fields) != nil || fields == nil {
		return false
	}

	namesProcess := fields["host"] != nil && fields["pid"] != nil
	delete(fields, "value")
	return namesProcess || len(fields) == 0
}
