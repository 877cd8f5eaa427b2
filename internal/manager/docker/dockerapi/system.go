package dockerapi

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"runtime"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/api/types/system"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/host/version"
	"holdfast/internal/model/convert"
)

// common returns the newest version that both this server and an engine speak: a client uses one for all its requests.
func common(engine string) string {
	if v, ok := convert.ParseVersion(engine); ok {
		return min(v, convert.Newest).String()
	}
	return convert.Newest.String()
}

func (*Server) ping(ctx context.Context, q *request) error {
	h := q.w.Header()
	if engine, err := q.ask(ctx, "/_ping", nil); err == nil {
		h.Set("Api-Version", common(engine.Get("Api-Version")))
		for _, name := range []string{"Builder-Version", "Docker-Experimental"} {
			h[name] = engine[name]
		}
	}
	h.Set("Cache-Control", "no-cache, no-store, must-revalidate")
	h.Set("Swarm", "active/manager") // otherwise docker hides the commands for swarms
	if q.state.Locked {
		h.Set("Swarm", string(swarm.LocalNodeStateLocked))
	}
	q.begin(http.StatusOK, "text/plain; charset=utf-8")
	_, err := q.w.Write([]byte("OK"))
	return err
}

func (*Server) version(ctx context.Context, q *request) error {
	build := version.Read()
	var v system.VersionResponse
	if _, err := q.ask(ctx, "/version", &v); err != nil {
		v = system.VersionResponse{
			Platform: system.PlatformInfo{Name: "Holdfast"}, Version: build.Version, Os: runtime.GOOS, Arch: runtime.GOARCH, GoVersion: build.GoVersion,
		}
	}
	v.APIVersion, v.MinAPIVersion = common(v.APIVersion), convert.Oldest.String()
	v.Components = append(v.Components, system.ComponentVersion{Name: "Holdfast", Version: build.Version})
	return q.reply(http.StatusOK, v)
}

func (s *Server) info(ctx context.Context, q *request) error {
	ours, hostname, err := s.swarmInfo(ctx, q)
	if err != nil {
		return err
	}
	info := map[string]any{
		"ID": q.state.NodeID, "Name": hostname, "ServerVersion": version.Read().Version, "OSType": runtime.GOOS, "Architecture": runtime.GOARCH,
		"NCPU": runtime.NumCPU(), "SystemTime": time.Now(), "Plugins": struct{}{},
	}
	var engine map[string]json.RawMessage // whatever its version has
	if _, err := q.ask(ctx, "/info", &engine); err != nil && q.engine != nil {
		info["Warnings"] = []string{"WARNING: " + err.Error()}
	}
	for key, value := range engine {
		info[key] = value
	}
	info["Swarm"] = ours
	return q.reply(http.StatusOK, info)
}

// swarmInfo describes this manager's part in the cluster.
func (s *Server) swarmInfo(ctx context.Context, q *request) (info swarm.Info, hostname string, err error) {
	info = swarm.Info{NodeID: q.state.NodeID, LocalNodeState: swarm.LocalNodeStatePending}
	if info.NodeAddr, _, err = net.SplitHostPort(q.state.Addr); err != nil {
		return info, "", err
	}
	if q.state.Locked {
		info.LocalNodeState = swarm.LocalNodeStateLocked
	}
	if reason := q.state.check(); reason != nil {
		info.Error = reason.Error()
		return info, "", nil
	}
	c, err := s.cluster(ctx, q)
	if err != nil {
		return info, "", err
	}
	ctx = client.ReadLocal(ctx)
	nodes, err := s.client.Objects().List(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_NODE, CountOnly: true})
	if err != nil {
		return info, "", err
	}
	members, err := s.client.Cluster().Members(ctx, &holdfast.MembersRequest{})
	if err != nil {
		return info, "", err
	}
	info.LocalNodeState, info.ControlAvailable, info.Cluster = swarm.LocalNodeStateActive, true, new(convert.Swarm(c).ClusterInfo)
	info.Nodes, info.Managers = int(nodes.Remaining), len(members.Members)
	for _, m := range members.Members {
		info.RemoteManagers = append(info.RemoteManagers, swarm.Peer{NodeID: m.NodeID, Addr: m.Addr})
		if m.NodeID == info.NodeID {
			hostname = m.Hostname
		}
	}
	if err := s.countMachines(ctx, &info); err != nil {
		return info, "", err
	}
	if !q.state.HasLeader {
		info.Error = "The swarm does not have a leader. Nothing can be changed, and this manager's state may be out of date."
	}
	return info, hostname, nil
}

// countMachines makes a manager and the manager engine beside it one node: the engine's.
func (s *Server) countMachines(ctx context.Context, info *swarm.Info) error {
	view, managers, err := s.machineView(ctx)
	for _, n := range managers {
		switch {
		case view.Hides(n):
			info.Nodes, info.Managers = info.Nodes-1, info.Managers-1
		case n.ManagerStatus == nil && view.Show(n).ManagerStatus != nil:
			info.Managers++
		}
	}
	info.NodeID = view.ID(info.NodeID)
	for i, m := range info.RemoteManagers {
		info.RemoteManagers[i].NodeID = view.ID(m.NodeID)
	}
	return err
}
