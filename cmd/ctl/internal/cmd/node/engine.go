package node

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/engine"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/errkind"
	"holdfast/internal/cli/manual"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/model/kinds"
)

// ifLeaveHangs is the way out for an engine that the managers refuse. Its unlock waits for them, and holds a lock that leaving needs.
const ifLeaveHangs = `If "docker swarm unlock" or "docker swarm leave --force" hangs, restart Docker, and leave without unlocking`

// addHost adds --host.
func addHost(env *command.Env, fs *pflag.FlagSet, host *string) {
	standard, _ := env.Lookup("DOCKER_HOST")
	if standard == "" {
		standard = engine.Default
	}
	fs.StringVar(host, "host", standard, "socket of the Docker Engine, `unix://PATH` (default: $DOCKER_HOST, else "+engine.Default+")")
	fs.Lookup("host").DefValue = "" // the text has it
}

func newJoinEngine(env *command.Env) *cobra.Command {
	var host string
	var asManager bool
	cmd := &cobra.Command{
		Use:   "join-engine [flags]",
		Short: "Join this machine's Docker Engine to the cluster",
		Long: `Join this machine's Docker Engine to the cluster, and wait until it is ready to run tasks. This is equivalent to
"docker swarm join" with the token from "ctl cluster token worker".

If the engine had left the cluster, it gets the labels of its former node, and that node is removed. A former node
has the same hostname and IP address. For any other node, see "ctl node replace --help".

With --manager, the engine becomes a manager engine, even if it has already joined. See "ctl node promote --help".`,
		Example: "  ctl node join-engine --manager\n  ctl --context prod node join-engine",
		Args:    usage.NoArgs,
		RunE: env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			return runJoinEngine(ctx, env, c, host, asManager)
		}),
	}
	env.AddYes(cmd.Flags(), localvolume.AskLeaveData)
	cmd.Flags().BoolVar(&asManager, "manager", false,
		"make the engine a manager engine, so that docker service, stack and node work at its socket")
	addHost(env, cmd.Flags(), &host)
	return cmd
}

func runJoinEngine(ctx context.Context, env *command.Env, c *client.Client, host string, asManager bool) error {
	e, err := engine.New(host)
	if err != nil {
		return err
	}
	id, err := memberOf(ctx, c, e, host)
	if err != nil {
		return err
	}
	var change edit
	if id == "" {
		if change.listenPort, err = join(ctx, c, e, asManager); err != nil {
			return err
		}
		s, err := e.Swarm(ctx)
		if err != nil {
			return err
		}
		id = s.NodeID
	}
	n, err := untilReady(ctx, c, id)
	if asManager {
		change.role = new(api.NodeRole_MANAGER)
	}
	if err == nil && (asManager || change.listenPort != 0) { // a later promotion must know the port
		n, err = setOne(ctx, c, id, change)
	}
	if err == nil && asManager {
		err = untilManager(ctx, e)
	}
	if asManager && change.listenPort != 0 {
		env.Notef("the managers connect to this engine on TCP port %d, so a firewall must allow that port", change.listenPort)
	}
	if err != nil {
		return err
	}
	return command.PrintDone(env, kinds.Node(), succeedFormerNodes(ctx, env, c, e, n), "The engine has joined the cluster as %s.")
}

// untilManager waits until an engine's socket serves the swarm.
func untilManager(ctx context.Context, e *engine.Engine) error {
	const pause = 100 * time.Millisecond
	for {
		if s, err := e.Swarm(ctx); err != nil || s.ControlAvailable && s.Error == "" {
			return err
		}
		time.Sleep(pause)
	}
}

// memberOf returns the ID of the engine's node in this cluster, or "" if it is in no swarm. It returns an error if it is in another one.
func memberOf(ctx context.Context, c *client.Client, e *engine.Engine, host string) (id string, err error) {
	s, err := e.Swarm(ctx)
	if err != nil || s.LocalNodeState == "inactive" {
		return "", err
	}
	if s.LocalNodeState == "locked" { // it does not report its node, so it may well be this cluster's
		return "", errkind.New(errkind.Refused, "is locked").On("engine", host).
			WithHint("enter the unlock key with \"docker swarm unlock\", and repeat this command. If unlocking hangs, see %s",
				manual.Section("Let an engine join again", "operate/machines.md"))
	}
	if s.NodeID != "" {
		_, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_NODE, ID: s.NodeID})
		if !errkind.Is(err, errkind.NotFound) {
			return s.NodeID, err
		}
	}
	leave := "docker swarm leave"
	if s.ControlAvailable || s.LocalNodeState != "active" {
		leave += " --force"
	}
	hint := "to leave that swarm, which stops the swarm's tasks on this engine: " + leave
	if mayHaveAutolock := s.LocalNodeState == "pending"; mayHaveAutolock {
		hint += ". " + ifLeaveHangs
	}
	return "", errkind.New(errkind.Refused, "is part of another swarm").On("engine", host).WithHint("%s", hint)
}

// join lets an engine join through any of the managers. It returns the port that the engine listens on as a manager.
func join(ctx context.Context, c *client.Client, e *engine.Engine, asManager bool) (port uint16, err error) {
	clusters, err := client.Collect(c.Clusters(ctx, nil))
	if err != nil {
		return 0, err
	}
	r, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
	if err != nil {
		return 0, err
	}
	if len(clusters) == 0 || len(r.Members) == 0 {
		return 0, errkind.New(errkind.Internal, "the managers did not return a join token or their addresses")
	}
	token := clusters[0].RootCA.JoinTokens.Worker
	if asManager {
		token = clusters[0].RootCA.JoinTokens.Manager
	}
	var addrs []string
	for _, m := range r.Members {
		addrs = append(addrs, m.Addr)
	}
	port = engine.Port(addrs)
	err = e.Join(ctx, token, port, addrs)
	if errkind.Is(err, errkind.Refused) && !slices.ContainsFunc(addrs, reachableFromElsewhere) {
		err = errkind.New(errkind.Refused, "%v", err).
			WithHint("the managers listen only on loopback, so only engines on their own machine can join; " +
				"see managerd's --advertise-remote-api flag")
	}
	return port, err
}

// reachableFromElsewhere reports whether other machines may reach an address.
func reachableFromElsewhere(addr string) bool { return !hostaddr.IsLoopback(hostaddr.Host(addr)) }

// untilReady waits until a node is ready, and returns it.
func untilReady(ctx context.Context, c *client.Client, id string) (*api.Node, error) {
	for ev, err := range c.Watch(ctx, client.WatchOptions{
		Kinds: []holdfast.Kind{holdfast.Kind_KIND_NODE}, Selector: holdfast.Selector{IDs: []string{id}}, Initial: true,
	}) {
		if errkind.Is(err, errkind.DeadlineReached) {
			return nil, errkind.New(errkind.DeadlineReached, "belongs to the cluster, but is not ready").On("node", id).
				WithHint("check that no firewall is between the engine and the managers. "+
					"If an address or a certificate has changed, see %s. %s", manual.Page("operate/runbooks.md"), ifLeaveHangs)
		}
		if n := ev.Object.GetNode(); err != nil || n.GetStatus().State == api.NodeStatus_READY {
			return n, err
		}
	}
	return nil, errkind.New(errkind.Internal, "the watch ended before the node became ready").On("node", id)
}

func newLeaveEngine(env *command.Env) *cobra.Command {
	var host string
	cmd := &cobra.Command{
		Use:   "leave-engine [flags]",
		Short: "Remove this machine's Docker Engine from the cluster",
		Long: `Make this machine's Docker Engine leave the cluster, and remove its node. Its tasks stop immediately. They start
on other nodes, unless they wait for their local volumes. To move them first, run "ctl node drain HOSTNAME".`,
		Args: usage.NoArgs,
		RunE: env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			return runLeaveEngine(ctx, env, c, host)
		}),
	}
	confirmLastDemotion(env, cmd, true, func(ctx context.Context, c *client.Client, _ []string) ([]string, error) {
		e, err := engine.New(host)
		if err != nil {
			return nil, err
		}
		id, err := memberOf(ctx, c, e, host)
		if id == "" {
			return nil, err
		}
		return []string{id}, err
	})
	addHost(env, cmd.Flags(), &host)
	return cmd
}

func runLeaveEngine(ctx context.Context, env *command.Env, c *client.Client, host string) error {
	e, err := engine.New(host)
	if err != nil {
		return err
	}
	id, err := memberOf(ctx, c, e, host)
	if err != nil {
		return err
	}
	if id == "" {
		return errkind.New(errkind.Refused, "is not part of a swarm").On("engine", host)
	}
	if err := e.Leave(ctx); err != nil {
		return err
	}
	if _, err := setOne(ctx, c, id, edit{role: new(api.NodeRole_WORKER)}); err != nil {
		return err
	}
	if _, err := c.Control().RemoveNode(ctx, &api.RemoveNodeRequest{NodeID: id, Force: true}); err != nil {
		return err
	}
	return verbs.PrintRemoved(env, id, id, "The engine has left the cluster.")
}
