package grid

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

type container = simcluster.Container

const (
	noNode   = "node.labels.none==true"
	slowPull = 25 * time.Second
)

// version is a numbered image of web. Its program is one of these:
//
//	good     It starts at once, and stays up.
//	boot     It is starting for 15 seconds, and then stays up.
//	stumble  Its first container crashes after 2 seconds. The others stay up.
//	crash    It crashes after 2 seconds.
//	falter   It crashes after 8 seconds, just after the default monitor period.
//	quit     It exits with 0 after 2 seconds.
//	sick     It is starting for 15 seconds, and never becomes healthy.
//	nopull   Its image does not exist.
//	nowhere  It comes with a constraint that no node meets.
//	huge     It comes with a reservation that fits on no node.
//	large    It comes with a reservation that does not fit on the node with its data.
//	badjob   It comes with a migration that fails.
//
// A neighbor of web may also have the program late, which crashes after 30 seconds, or work, which exits with 0 after 15 seconds.
type version struct {
	number  int
	program string
}

func versionOf(c *container) (v version) {
	_, tag, _ := strings.Cut(c.Image, ":")
	return version{int(tag[0] - '0'), tag[2:]}
}

func (v version) String() string { return fmt.Sprintf("%d-%s", v.number, v.program) }

func (v version) image() string { return "web:" + v.String() }

func (v version) migration() string {
	if v.program == "badjob" {
		return fmt.Sprintf("job:%d-crash", v.number)
	}
	return fmt.Sprintf("job:%d-quit", v.number)
}

func (v version) constraints() []string {
	if v.program == "nowhere" {
		return []string{noNode}
	}
	return []string{}
}

// memory returns the reservation. Each node has 64 GiB.
func (v version) memory() int64 {
	return map[string]int64{"huge": 100 << 30, "large": 20 << 30}[v.program]
}

// isGood reports whether every container of the version stays up.
func (v version) isGood() bool { return among(v.program, "good", "boot") }

// works reports whether the version can serve.
func (v version) works() bool { return v.isGood() || among(v.program, "stumble", "large") }

// fitsNowhere reports whether no node accepts a task of the version.
func (v version) fitsNowhere() bool { return among(v.program, "nowhere", "huge", "large") }

// neverStarts reports whether no container of the version gets as far as its program.
func (v version) neverStarts() bool { return v.fitsNowhere() || among(v.program, "nopull", "badjob") }

// isBroken reports whether no container of the version outlasts the default monitor period.
func (v version) isBroken() bool { return v.neverStarts() || among(v.program, "crash", "quit", "sick") }

// behavior returns what a container does.
func (p *player) behavior(c *container) simcluster.Behavior {
	v := versionOf(c)
	b := simcluster.Behavior{Pull: 600 * time.Millisecond, Shutdown: time.Second}
	if p.isParallel && c.Node == "n2" && v.number > 1 {
		b.Pull = slowPull
	}

	isUnauthorized := p.isPrivate && !c.HasCredentials
	b.IsRejected = isUnauthorized || v.program == "nopull"

	if c.Service == web && p.lacksBackend.Load() {
		v.program = "crash"
	}

	switch v.program {
	case "boot", "sick":
		b.Boot, b.IsUnhealthy = 15*time.Second, v.program == "sick"
	case "crash":
		b.Exit, b.Lifetime = api.TaskState_FAILED, 2*time.Second
	case "falter":
		b.Exit, b.Lifetime = api.TaskState_FAILED, 8*time.Second
	case "late":
		b.Exit, b.Lifetime = api.TaskState_FAILED, 30*time.Second
	case "work":
		b.Exit, b.Lifetime = api.TaskState_COMPLETE, 15*time.Second
	case "quit":
		b.Exit, b.Lifetime = api.TaskState_COMPLETE, 2*time.Second
	case "stumble":
		first := slices.IndexFunc(p.cluster.Containers, func(o *container) bool { return o.Image == c.Image && !o.Started.IsZero() })
		if first >= 0 && p.cluster.Containers[first] == c {
			b.Exit, b.Lifetime = api.TaskState_FAILED, 2*time.Second
		}
	}
	return b
}
