package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/swarm/follow/swarmdir"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/wire/descriptors"
)

// inspectCommand returns the command that shows what a manager of a Docker swarm has on disk.
func (p *program) inspectCommand() *cobra.Command {
	var unlockKey, format string
	cmd := &cobra.Command{
		Use:   "inspect-swarm DIR",
		Short: "Inspect a Docker swarm's state on a manager's disk",
		Long: `Show the state of a Docker swarm. DIR is the data root of one of the swarm's managers, or a copy of it. The command
works whether the engine is running or can no longer start. It changes nothing.

If the swarm is locked, the unlock key is read from the terminal or from standard input.`,
		Example: `  managerd inspect-swarm /var/lib/docker
  managerd inspect-swarm -o json /var/lib/docker | jq '.services[].spec'`,
		Args: commandline.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if format != string(cli.Table) && format != string(cli.JSON) {
				return errkind.Field("--output", "%q is neither table nor json", format)
			}
			p.started = true
			s, err := readSwarm(args[0], unlockKey)
			if err != nil {
				return err
			}
			if format == string(cli.JSON) {
				err = p.printObjects(s.Store)
			} else {
				err = p.printSwarm(s)
			}
			return errors.Join(err, s.Damage)
		},
	}
	cmd.Flags().StringVar(&unlockKey, "unlock-key", "", "unlock key of the swarm; other users of this machine can see it while the command runs")
	cmd.Flags().StringVarP(&format, "output", "o", string(cli.Table), "output format: table, or json for all objects with secret data omitted")
	return cmd
}

// readSwarm reads a manager's directory, and asks for the unlock key if it is needed and not given.
func readSwarm(dir, unlockKey string) (*swarmdir.State, error) {
	s, err := swarmdir.Read(dir, unlockKey)
	if unlockKey != "" || !errors.Is(err, swarmdir.ErrLocked) {
		return s, err
	}
	if unlockKey, err = cli.System().ReadSecret("Unlock key: "); err != nil {
		return nil, err
	}
	return swarmdir.Read(dir, unlockKey)
}

// printObjects prints all objects as JSON, without keys, tokens and the data of secrets.
func (p *program) printObjects(s *api.StoreSnapshot) error {
	files, err := descriptors.New()
	if err != nil {
		return err
	}
	public := &api.StoreSnapshot{
		Nodes: redacted(kinds.Node(), s.Nodes), Services: redacted(kinds.Service(), s.Services), Networks: redacted(kinds.Network(), s.Networks),
		Tasks: redacted(kinds.Task(), s.Tasks), Clusters: redacted(kinds.Cluster(), s.Clusters), Secrets: redacted(kinds.Secret(), s.Secrets),
		Resources: redacted(kinds.Resource(), s.Resources), Extensions: redacted(kinds.Extension(), s.Extensions),
		Configs: redacted(kinds.Config(), s.Configs), Volumes: redacted(kinds.Volume(), s.Volumes),
	}
	for _, c := range public.Clusters {
		c.RootCA.JoinTokens = api.JoinTokens{} // Redact has made a copy
	}
	converter := descriptors.NewJSON(files)
	printer := cli.Printer{Out: p.stdout, Encode: func(any) ([]byte, error) { return converter.Marshal(public) }}
	return printer.JSON(public)
}

func redacted[T kinds.Object](kind *kinds.Kind, list []T) []T {
	var all []T
	for _, o := range list {
		all = append(all, kind.Redact(o).(T)) //nolint:errcheck,forcetypeassert // Redact returns an object of the same kind
	}
	return all
}

// printSwarm prints the swarm in a few lines, and tables of its services, stacks and nodes.
func (p *program) printSwarm(s *swarmdir.State) error {
	hosts := map[string]string{}
	for _, n := range s.Store.Nodes {
		hosts[n.ID] = kinds.Node().Name(n)
	}
	var managers []string
	for _, m := range s.Members {
		managers = append(managers, strings.TrimSpace(hosts[m.NodeID]+" "+m.Addr))
	}
	p.printf("%s\n", cli.Clean(fmt.Sprintf("Swarm %s (%s), as stored on node %s at log entry %d",
		s.Store.Clusters[0].Spec.Annotations.Name, s.ClusterID,
		cmp.Or(hosts[s.NodeID], s.NodeID), s.Index)))
	if s.Pending > 0 {
		p.printf("The node's log contains %d later entries that are not yet known to be committed.\n", s.Pending)
	}
	p.printf("Managers: %s\n", cli.Clean(strings.Join(managers, ", ")))
	p.printf("Objects:  %s\n", objectCounts(s.Store))
	tables := [][][]string{serviceRows(s.Store), stackRows(s.Store), nodeRows(s.Store, s.Members)}
	for _, rows := range tables {
		if len(rows) == 1 {
			continue
		}
		slices.SortFunc(rows[1:], slices.Compare[[]string])
		p.printf("\n")
		if err := cli.PrintTable(p.stdout, rows[0], rows[1:]); err != nil {
			return err
		}
	}
	return nil
}

func objectCounts(s *api.StoreSnapshot) string {
	var all []string
	for _, kind := range []struct {
		noun string
		n    int
	}{
		{"service", len(s.Services)},
		{"task", len(s.Tasks)},
		{"node", len(s.Nodes)},
		{"network", len(s.Networks)},
		{"secret", len(s.Secrets)},
		{"config", len(s.Configs)},
		{"volume", len(s.Volumes)},
		{"extension", len(s.Extensions)},
		{"resource", len(s.Resources)},
	} {
		if kind.n > 0 {
			all = append(all, counted(kind.n, kind.noun))
		}
	}
	return strings.Join(all, ", ")
}

// counted returns a number of things, such as "3 services".
func counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

func serviceRows(s *api.StoreSnapshot) [][]string {
	running, desired := map[string]uint64{}, map[string]uint64{}
	for _, t := range s.Tasks {
		if !task.Current(t) || task.Held(t) {
			continue
		}
		desired[t.ServiceID]++
		if task.Running(t) {
			running[t.ServiceID]++
		}
	}
	rows := [][]string{{"SERVICE", "MODE", "REPLICAS", "IMAGE"}}
	for _, service := range s.Services {
		if r := service.Spec.GetReplicated(); r != nil {
			desired[service.ID] = r.Replicas
		}
		image, _, _ := strings.Cut(service.Spec.Task.GetContainer().GetImage(), "@") // without the digest
		rows = append(rows, []string{
			service.Spec.Annotations.Name, kinds.ServiceMode(&service.Spec), fmt.Sprint(running[service.ID], "/", desired[service.ID]), image,
		})
	}
	return rows
}

func stackRows(s *api.StoreSnapshot) [][]string {
	services := map[string]int{}
	for _, service := range s.Services {
		if stack := service.Spec.Annotations.Labels[kinds.StackLabel]; stack != "" {
			services[stack]++
		}
	}
	rows := [][]string{{"STACK", "SERVICES"}}
	for stack, n := range services {
		rows = append(rows, []string{stack, fmt.Sprint(n)})
	}
	return rows
}

func nodeRows(s *api.StoreSnapshot, members []*api.RaftMember) [][]string {
	rows := [][]string{{"NODE", "ID", "STATUS", "AVAILABILITY", "ROLE", "ADDRESS"}}
	for _, n := range s.Nodes {
		address := n.Status.Addr
		for _, m := range members {
			if m.NodeID == n.ID {
				address = m.Addr
			}
		}
		rows = append(rows, []string{
			kinds.Node().Name(n), n.ID, display.Word(n.Status.State), display.Word(n.Spec.Availability), display.Word(n.Role), address,
		})
	}
	return rows
}
