package call

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/wire"
)

// admit returns the class of a method, and who calls it. It fails if the caller may not call the method, or expects
// another cluster.
func (i *Interceptor) admit(ctx context.Context, method string) (Class, Caller, error) {
	m := i.Methods[method]
	if m.Class == Denied {
		return m.Class, Caller{}, errkind.New(errkind.NotAllowed, "this request is not allowed for any caller")
	}
	caller, err := i.callerOf(ctx, m.Class)
	if err == nil {
		err = authorize(caller, method, m.Callers)
	}
	if err != nil {
		i.audit(Event{Caller: caller, Method: method, Err: err})
		return m.Class, caller, err
	}
	if expected := wire.Incoming(ctx, wire.Cluster); expected != "" && expected != i.Cluster {
		return m.Class, caller, errkind.New(errkind.Refused, "this manager belongs to cluster %s, and the caller expects cluster %s",
			i.Cluster, expected).
			WithHint("use only the addresses of managers of one cluster")
	}
	return m.Class, caller, i.checkIncarnation(ctx)
}

// checkIncarnation fails if the caller has been served by a later incarnation of the cluster.
func (i *Interceptor) checkIncarnation(ctx context.Context) error {
	header := wire.Incoming(ctx, wire.Incarnation)
	if header == "" {
		return nil
	}
	seen, err := strconv.ParseUint(header, 10, 64)
	if err != nil {
		return errkind.Field(wire.Incarnation, "is not a number")
	}
	if own, _ := i.Position(); own < seen {
		return errkind.New(errkind.NoLeader,
			"the cluster was restored from a backup, and this manager still has the state from before the restore").On("cluster", i.Cluster).
			WithHint("use the managers of the restored cluster; if the restore was undone, restart the client")
	}
	return nil
}

// callerOf returns who makes a call. If another manager forwards the call, that is who called the other manager. It
// fails if the certificate of either is not accepted here.
func (i *Interceptor) callerOf(ctx context.Context, class Class) (Caller, error) {
	c, err := i.connections.peerOf(ctx)
	if err != nil {
		return c, err
	}
	c = i.withRole(c)
	if class == Serving && i.isRemovedManager(c) && !isForAnother(ctx) {
		c.Role = ca.Worker // it may be a manager engine, which must remove its containers as a worker does
	}
	byManager := c.Role == ca.Manager && wire.Incoming(ctx, wire.Forwarded) != ""
	byEngine := c.Role == ManagerEngine && !c.docker && wire.Incoming(ctx, wire.CallerForwarded) == "true"
	if !byManager && !byEngine {
		c.docker = c.docker || c.Role == ManagerEngine
		return c, i.accept(c, class)
	}
	via, behind := c, forwardedCaller
	if err := i.valid(via.Identity, via.Proof); err != nil {
		return via, err // the audit log names who has called, not whom it claims to call for
	}
	if byEngine {
		behind = passedOnCaller
	}
	if c, err = behind(ctx); err != nil {
		return c, err
	}
	c = i.withRole(c)
	c.via, c.viaProof = via.Identity, via.Proof
	isEngine := c.Cluster != "" && (c.Role == ca.Worker || c.Role == ManagerEngine)
	if byEngine && !isEngine && c.Identity != (ca.Identity{}) {
		return via, errkind.New(errkind.NotAllowed, "a manager engine forwards only calls from other engines").
			WithHint("connect to managerd directly")
	}
	return c, i.accept(c, class)
}

// withRole takes an engine's role from its node. Its certificate looks like a managerd's, and stays valid after a demotion.
func (i *Interceptor) withRole(c Caller) Caller {
	if i.EngineRole != nil && (c.Role == ca.Manager || c.Role == ManagerEngine) {
		if role := i.EngineRole(c.Name); role != "" {
			c.Role = role
		} else if c.Role == ManagerEngine { // it was removed
			c.Role = ca.Worker
		}
	}
	return c
}

// isRemovedManager reports whether a caller has a manager's certificate for a node that was removed. The certificate may belong to a
// manager engine or to a managerd, because only the node recorded which it was.
func (i *Interceptor) isRemovedManager(c Caller) bool {
	return c.Role == ca.Manager && i.Removed != nil && i.Removed(c.Name)
}

// isForAnother reports whether a call claims to be passed on. A worker behind a removed engine must not get that engine's empty session.
func isForAnother(ctx context.Context) bool {
	return wire.Incoming(ctx, wire.Forwarded) != "" || wire.Incoming(ctx, wire.CallerForwarded) != ""
}

// accept fails if the certificate of a caller is not accepted, or that of the manager which forwards its call.
func (i *Interceptor) accept(c Caller, class Class) error {
	if err := i.valid(c.via, c.viaProof); err != nil {
		return err
	}
	if c.Cluster == i.Cluster && (class == Internal || class == Serving) { // raft's transport and the dispatcher refuse removed nodes
		return i.current(c.Identity, c.Proof)
	}
	return i.valid(c.Identity, c.Proof)
}

// valid fails for a certificate of another cluster, and for one that is blocked or outdated.
func (i *Interceptor) valid(c ca.Identity, p ca.Proof) error {
	switch c.Cluster {
	case "": // no certificate
		return nil
	case i.Cluster:
		return cmp.Or(i.Blocked(c), i.current(c, p))
	}
	return errkind.New(errkind.NotAllowed, "the certificate of %s is for cluster %s, and this is cluster %s", c.Name, c.Cluster, i.Cluster)
}

// current fails for an outdated certificate.
func (i *Interceptor) current(c ca.Identity, p ca.Proof) error {
	if i.Outdated == nil {
		return nil
	}
	return i.Outdated(c, p)
}

// authorize fails unless a caller may call a method.
func authorize(c Caller, method string, allowed Callers) error {
	switch {
	case !c.expires().IsZero() && !time.Now().Before(c.expires()):
		return errkind.New(errkind.NotAllowed, "the certificate of %s has expired", c.Name).
			WithHint("%s", ca.RenewalHint(c.Identity, c.Proof.Scope))
	case allowed&c.sets() != 0:
		return nil
	}
	return refusal(c, method, allowed)
}
