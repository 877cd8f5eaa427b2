// Package wire defines the gRPC metadata of Holdfast's calls and replies: its keys, and
// functions that format and parse the values.
//
//	ctx = metadata.AppendToOutgoingContext(ctx, wire.Read, wire.Freshness{Mode: wire.Min, Revision: 7}.String())
package wire

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"google.golang.org/grpc/metadata"

	"holdfast/errkind"
)

// Metadata keys.
const (
	// Read sets how fresh a read must be: "linearizable" (the default), "local", "min=REV" or "at=REV".
	Read = "holdfast-read"
	// RequestID identifies a write, so that a retry returns the first outcome. Its value is
	// "REV.RANDOM", where REV is the newest revision that the client had seen when it made the ID.
	RequestID = "holdfast-request-id"
	// Retry is "true" in an attempt of a write if an earlier attempt was sent, but not answered.
	Retry = "holdfast-retry"
	// Format is the newest cluster format whose fields the caller knows. An update keeps the stored fields of later formats.
	Format = "holdfast-format"
	// Message is the reason for a write, which the history records. The value is encoded with EscapeText.
	Message = "holdfast-message"
	// Forwarded is the raft ID of the manager that forwarded the request. A request is forwarded only once.
	Forwarded = "holdfast-forwarded"
	// These are set together with Forwarded, and describe the caller of the manager that forwarded
	// the request: SwarmKit's names for what a certificate says. CallerName is encoded with EscapeText.
	CallerForwarded = "forwarded_cert"
	CallerName      = "forwarded_cert_cn"
	CallerRole      = "forwarded_cert_ou"
	CallerCluster   = "forwarded_cert_org"
	CallerAddr      = "remote_addr"     // IP address; empty for a user of the manager's machine
	CallerDocker    = "holdfast-docker" // "true" if the caller uses Docker's API
	CallerScope     = "holdfast-scope"  // of the caller's certificate, if it has one
	CallerProof     = "holdfast-proof"  // "SERIAL/EXPIRY/ISSUER/ROOT" of the caller's certificate
	// Revision is a trailer of every reply: "INCARNATION/REV", where REV is at least the
	// revision that the reply shows. Streams have it as a header, too.
	Revision = "holdfast-revision"
	// Incarnation is the newest one that the client has seen. Managers of an earlier one refuse the call.
	Incarnation = "holdfast-incarnation"
	// Cluster is the ID of the manager's cluster, a trailer of every reply. A client may also
	// send it as a header; then managers of other clusters refuse the call.
	Cluster = "holdfast-cluster"
	// ClusterFormat is a trailer of the replies to unary calls without a Cluster header. The cluster's format is at least this number.
	ClusterFormat = "holdfast-cluster-format"
	// Node is a trailer of the replies to local reads: the node ID of the manager that has answered. Streams have it as a header, too.
	Node = "holdfast-node"
	// Stale comes with Node, and is "true" if that manager has no leader, or is behind it.
	Stale = "holdfast-stale"
	// BackupProblem is a header of GetBackup's reply. It says why the backup of a followed swarm cannot be exported.
	BackupProblem = "holdfast-backup-problem-bin"
)

// Why a manager refuses a certificate that only needs to be renewed. Clients recognize these words.
const (
	CertificateExpired = "has expired"
	CertificateRetired = "was issued by a root CA that has been replaced"
)

// NoConnection begins the client's error for a call that has reached no manager. Its kind is errkind.NoLeader, so ctl needs the words.
const NoConnection = "cannot connect to any manager"

// ThroughDocker is the Message of writes that come through Docker's API, whose clients cannot give one.
const ThroughDocker = "through Docker's API"

// Mode is the way in which a read is fresh.
type Mode int

// The read modes. The zero value is Linearizable.
const (
	Linearizable Mode = iota // shows every write that was acknowledged before the call
	Local                    // answers at once from what this manager has applied
	Min                      // waits until this manager has applied a revision
	At                       // shows a past revision
)

// Freshness is a mode with its revision.
type Freshness struct {
	Mode     Mode
	Revision uint64 // only for Min and At
}

// String returns the value of the Read header.
func (f Freshness) String() string {
	switch f.Mode {
	case Local:
		return "local"
	case Min:
		return "min=" + strconv.FormatUint(f.Revision, 10)
	case At:
		return "at=" + strconv.FormatUint(f.Revision, 10)
	default:
		return "linearizable"
	}
}

// ParseFreshness parses the value of a Read header. An empty value means Linearizable.
func ParseFreshness(s string) (Freshness, error) {
	name, number, hasNumber := strings.Cut(s, "=")
	var f Freshness
	switch name {
	case "", "linearizable":
	case "local":
		f.Mode = Local
	case "min":
		f.Mode = Min
	case "at":
		f.Mode = At
	default:
		return f, errkind.Field(Read, "%q is not one of linearizable, local, min=REV, at=REV", s)
	}
	if hasNumber != (f.Mode == Min || f.Mode == At) {
		return f, errkind.Field(Read, "%q is not one of linearizable, local, min=REV, at=REV", s)
	}
	if hasNumber {
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			return f, errkind.Field(Read, "%q: the revision is not a number", s)
		}
		f.Revision = n
	}
	return f, nil
}

// Incoming returns the value of a key in the metadata of an incoming call, or "".
func Incoming(ctx context.Context, key string) string {
	if values := metadata.ValueFromIncomingContext(ctx, key); len(values) > 0 {
		return values[len(values)-1]
	}
	return ""
}

// EscapeText encodes any text as a header value. Bytes that a header cannot hold, and %, become
// % and two hexadecimal digits, as in gRPC's status messages.
func EscapeText(text string) string {
	var b strings.Builder
	for i := range len(text) {
		if c := text[i]; c <= ' ' && (c != ' ' || i == 0 || i == len(text)-1) || c > '~' || c == '%' {
			fmt.Fprintf(&b, "%%%02X", c)
			continue
		}
		b.WriteByte(text[i])
	}
	return b.String()
}

// UnescapeText decodes a value of EscapeText. Text that is not escaped stays as it is.
func UnescapeText(header string) string {
	var b strings.Builder
	for i := 0; i < len(header); i++ {
		if header[i] == '%' && i+2 < len(header) {
			if c, err := strconv.ParseUint(header[i+1:i+3], 16, 8); err == nil {
				b.WriteByte(byte(c))
				i += 2
				continue
			}
		}
		b.WriteByte(header[i])
	}
	return b.String()
}

// maxCaller is the maximum length of a caller's name in bytes.
const maxCaller = 256

// CheckCaller returns an error if the name of a caller is empty, too long or not printable.
func CheckCaller(name string) error {
	unsafe := func(r rune) bool { return !unicode.IsPrint(r) }
	if name == "" || len(name) > maxCaller || !utf8.ValidString(name) || strings.ContainsFunc(name, unsafe) {
		return errkind.Field(CallerName, "%.300q is not 1 to %d bytes of printable text", name, maxCaller)
	}
	return nil
}

// FormatRevision returns the value of the Revision trailer.
func FormatRevision(incarnation, revision uint64) string {
	var room [48]byte
	return string(strconv.AppendUint(append(strconv.AppendUint(room[:0], incarnation, 10), '/'), revision, 10))
}

// ParseRevision parses the value of a Revision trailer.
func ParseRevision(s string) (incarnation, revision uint64, err error) {
	a, b, _ := strings.Cut(s, "/")
	if incarnation, err = strconv.ParseUint(a, 10, 64); err != nil {
		return 0, 0, errkind.Field(Revision, "%q is not INCARNATION/REVISION", s)
	}
	if revision, err = strconv.ParseUint(b, 10, 64); err != nil {
		return 0, 0, errkind.Field(Revision, "%q is not INCARNATION/REVISION", s)
	}
	return incarnation, revision, nil
}

// maxRequestID is the maximum length of a request ID.
const maxRequestID = 128

// FormatRequestID returns a request ID. seen is the newest revision that the client has seen.
func FormatRequestID(seen uint64, random string) string {
	return strconv.FormatUint(seen, 10) + "." + random
}

const undatedPrefix = "0.undated:"

// UndatedRequestID returns the request ID for a client that knows no revision. Once the store has forgotten such an ID, a
// request with it runs again.
func UndatedRequestID(random string) string { return undatedPrefix + random }

// IsUndated reports whether a request ID is from UndatedRequestID.
func IsUndated(id string) bool { return strings.HasPrefix(id, undatedPrefix) }

// ParseRequestID returns the revision in a request ID.
func ParseRequestID(id string) (seen uint64, err error) {
	number, random, ok := strings.Cut(id, ".")
	if !ok || len(random) < 16 || len(id) > maxRequestID {
		return 0, errkind.Field(RequestID,
			"must be REVISION.RANDOM with at least 16 random characters, %d characters at most", maxRequestID)
	}
	for _, r := range random {
		if r < '!' || r > '~' {
			return 0, errkind.Field(RequestID, "contains a character that is not printable ASCII")
		}
	}
	if seen, err = strconv.ParseUint(number, 10, 64); err != nil {
		return 0, errkind.Field(RequestID, "its revision %q is not a number", number)
	}
	return seen, nil
}

// IsInherited reports whether a revision is from before an incarnation of the cluster. The number of an incarnation is its first revision.
// A cluster may also have stored a small number, which counts its incarnations from 1. Each of those has 2^32 revisions.
func IsInherited(revision, incarnation uint64) bool {
	const countedBits = 32
	first := incarnation
	if isCounted := first < 1<<countedBits; isCounted {
		first = (max(first, 1) - 1) << countedBits
	}
	return revision < first
}
