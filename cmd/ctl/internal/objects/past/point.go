package past

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/pflag"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// Point is a flag for a moment in the past of the cluster: a revision, or a time. A command on one object also takes a version.
type Point struct {
	text              string
	revision, version uint64
	at                time.Time
	clock             func() time.Time
	versions          bool
}

// PointHelp describes the values of the flags that are points.
const PointHelp = "A revision can also be given as a time: today, yesterday, 2h (ago), 3d, 15:04, 2006-01-02, RFC 3339 or @UNIX."

// AddPoint adds a flag for a point.
func AddPoint(e *command.Env, fs *pflag.FlagSet, p *Point, name, usage string) {
	p.clock = e.Clock
	fs.Var(p, name, usage)
}

// ParsePoint returns the point that an argument stands for.
func ParsePoint(e *command.Env, text string) (*Point, error) {
	p := &Point{clock: e.Clock}
	return p, p.Set(text)
}

// String implements pflag.Value.
func (p *Point) String() string { return p.text }

// Type implements pflag.Value.
func (*Point) Type() string { return "revision" }

// Given reports whether the flag was given.
func (p *Point) Given() bool { return p.text != "" }

// Time returns the point's time, which is zero if it is a revision or a version.
func (p *Point) Time() time.Time { return p.at }

// Set implements pflag.Value.
func (p *Point) Set(text string) error {
	p.text = text
	number, isVersion := strings.CutPrefix(text, "v")
	if n, err := strconv.ParseUint(number, 10, 64); err == nil {
		switch {
		case !isVersion:
			p.revision = n
			return nil
		case p.versions && n > 0:
			p.version = n
			return nil
		}
	}
	at, ok := command.ParseTime(text, p.clock())
	if !ok {
		return cli.Usagef("%q is neither a revision nor a time such as yesterday, 2h or 2006-01-02", text)
	}
	p.at = at
	return nil
}

// Revision returns the point's revision, or 0 if the flag was not given. k and args name the object for a version.
func (p *Point) Revision(ctx context.Context, c *client.Client, k *kinds.Kind, args []string) (uint64, error) {
	r := &holdfast.FindRevisionRequest{Number: p.version}
	switch {
	case p.version != 0:
		id, err := findPast(ctx, c, k, args)
		if err != nil {
			return 0, err
		}
		r.Kind, r.ID = k.Number, id
	case !p.at.IsZero():
		var err error
		if r.At, err = types.TimestampProto(p.at); err != nil {
			return 0, cli.Usagef("%q is not a valid time: %v", p.text, err)
		}
	default:
		return p.revision, nil
	}
	found, err := c.Objects().FindRevision(ctx, r)
	if err != nil && len(args) > 0 {
		return 0, calling(err, k, r.ID, args[0])
	}
	return max(found.GetRevision(), 1), err // before the first revision, there was nothing either
}

// VersionNumber is a flag for the number of a version. It also takes the form in which tables show that, such as v3.
type VersionNumber uint64

// Set implements pflag.Value.
func (n *VersionNumber) Set(text string) error {
	number, err := strconv.ParseUint(strings.TrimPrefix(text, "v"), 0, 64)
	if err != nil {
		return errors.New("must be the number of a version, such as 3 or v3")
	}
	*n = VersionNumber(number)
	return nil
}

// String implements pflag.Value.
func (n *VersionNumber) String() string { return strconv.FormatUint(uint64(*n), 10) }

// Type implements pflag.Value. The flags were released with this type, and still accept all of its values.
func (*VersionNumber) Type() string { return "uint64" }
