package call

import (
	"context"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire"
)

// Method describes one method of a service.
type Method struct {
	Class   Class
	Callers Callers
}

// Class determines which manager answers a call.
type Class int

// The classes.
const (
	Denied       Class = iota // nobody may call it; the zero value, for methods that are not listed
	Local                     // this manager answers, about itself
	Reading                   // any manager answers, as fresh as the caller asks for
	Writing                   // the leader makes the change
	LeaderOnly                // the leader answers, and changes nothing
	Revealing                 // this manager answers with a secret, or changes a setting of its own; the audit log has the call, like a write
	LeaderFirst               // the leader answers; this manager does if there is no leader, or for a local read
	Internal                  // for calls between managers
	Serving                   // this manager serves a worker, also one that was removed: it has to remove its containers
	WritingFirst              // like Writing, but without a leader this manager may answer, and changes nothing
)

// forwarded reports whether a follower passes a call on to the leader.
func (c Class) forwarded(ctx context.Context) bool {
	return c == Writing || c == WritingFirst || c == LeaderOnly || c == LeaderFirst && !readsLocal(ctx)
}

// fallsBack reports whether a follower handles a call itself after forwarding it has ended with err.
func (c Class) fallsBack(err error) bool {
	noLeader := errkind.Is(err, errkind.NoLeader)
	return c == WritingFirst && noLeader || c == LeaderFirst && (noLeader || errkind.Is(err, errkind.UnknownOutcome))
}

// readsLocal reports whether the caller asks for the state of this manager, however old it is.
func readsLocal(ctx context.Context) bool {
	fresh, err := wire.ParseFreshness(wire.Incoming(ctx, wire.Read))
	return err == nil && fresh.Mode == wire.Local
}

// Callers is a set of those who may call a method.
type Callers int

// The sets, which can be combined with |.
const (
	Strangers Callers = 1 << iota // without a certificate
	Workers
	Managers
	Viewers // people who may only read; ForViewer removes what they may not see
	Admins  // people with an admin's certificate, and users of the control socket

	ManagerEngines // they get SwarmKit's services, and none of Holdfast's own
	Programs       // with a scope of kinds of resource; the services check the content of each request
	Deployers      // with a scope of stacks; they read as viewers do
	LogReaders     // with a scope that allows all logs

	Operators = Admins | Managers // a manager can sign an admin's certificate, so nothing is gained by denying it
	Readers   = Operators | Viewers
	Anyone    = Readers | Workers | Strangers
)

// sets returns the sets that a caller belongs to.
func (c Caller) sets() Callers {
	sets, s := setOf(c.Role), c.Scope()
	if len(s.GetKinds()) > 0 {
		sets |= Programs
	}
	if len(s.GetStacks()) > 0 {
		sets |= Deployers
	}
	if scope.IsReadOnly(s) {
		sets |= Viewers
	}
	if s.GetAllow().GetLogs() {
		sets |= LogReaders
	}
	return sets
}

// setOf returns the set that a role belongs to, which is empty for an unknown role.
func setOf(r ca.Role) Callers {
	switch r {
	case "":
		return Strangers
	case ca.Worker:
		return Workers
	case ca.Manager:
		return Managers
	case ManagerEngine:
		return ManagerEngines
	case ca.Viewer:
		return Viewers
	case ca.Admin, LocalUser:
		return Admins
	}
	return 0
}
