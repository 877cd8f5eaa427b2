package engines

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/model/kinds"
	"holdfast/test/testcluster"
)

// follower is a manager that follows a swarm.
type follower struct {
	t       *testing.T
	machine *testcluster.Machine
	socket  string
	flags   []string
	process *testcluster.Process
	client  *client.Client
}

// follow starts a manager that joins the swarm.
func (s *swarm) follow() *follower {
	s.t.Helper()
	dir := testcluster.ShortDir(s.t)
	f := &follower{t: s.t, machine: s.machines[len(s.engines)], socket: "unix://" + dir + "/s"}
	f.flags = []string{
		"follow", s.machines[0].IP + ":2377", "--token", s.token("manager"), "--yes", "--state-dir", dir + "/state", "--listen-control-api", f.socket,
	}
	f.start()
	var err error
	if f.client, err = client.New(client.Options{Endpoints: []string{f.socket}}); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		if err := f.client.Close(); err != nil {
			s.t.Error(err)
		}
	})
	return f
}

func (f *follower) start() {
	f.t.Helper()
	f.process = f.machine.Start(f.flags...)
	testcluster.Wait(f.t, "the follower", func(context.Context) error {
		if f.process.Exited() {
			f.t.Fatalf("it has ended: %s", f.process.Stderr())
		}
		if r := f.ctl("cluster", "status"); r.Code != 0 {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
}

func (f *follower) kill() {
	f.t.Helper()
	if err := f.process.Signal(syscall.SIGKILL); err != nil {
		f.t.Fatal(err)
	}
	if _, err := f.process.WaitExit(within); err != nil {
		f.t.Fatal(err)
	}
}

func (f *follower) ctl(args ...string) testcluster.Result {
	f.t.Helper()
	return f.machine.Ctl(append([]string{"--socket", f.socket}, args...)...)
}

// says runs ctl, whose output must contain a text.
func (f *follower) says(text string, args ...string) {
	f.t.Helper()
	if r := f.ctl(args...); r.Code != 0 || !strings.Contains(r.Out, text) {
		f.t.Errorf("ctl %s: %+v", strings.Join(args, " "), r)
	}
}

// shown are the commands with which docker shows all objects of a kind as "ID version name".
func shown() map[holdfast.Kind]string {
	const inspect = ` | xargs -r docker inspect --type %[1]s --format '{{.ID}} {{.Version.Index}} %[2]s'`
	of := func(kind, name string) string {
		return fmt.Sprintf("docker %[1]s ls -q"+inspect, kind, name)
	}
	return map[holdfast.Kind]string{
		holdfast.Kind_KIND_NODE:    of("node", "{{.Description.Hostname}}"),
		holdfast.Kind_KIND_SERVICE: of("service", "{{.Spec.Name}}"),
		holdfast.Kind_KIND_SECRET:  of("secret", "{{.Spec.Name}}"),
		holdfast.Kind_KIND_CONFIG:  of("config", "{{.Spec.Name}}"),
		holdfast.Kind_KIND_NETWORK: "docker network ls --no-trunc --filter scope=swarm --format '{{.ID}} {{.Name}}'", // without versions
		holdfast.Kind_KIND_TASK:    "docker node ls -q | xargs docker node ps -q --no-trunc" + fmt.Sprintf(inspect, "task", ""),
	}
}

// same waits until the follower has the same objects as docker shows on a manager of the swarm.
func (f *follower) same(e *engine) {
	f.t.Helper()
	testcluster.Wait(f.t, "the same objects as in the swarm", func(ctx context.Context) error {
		for kind, command := range shown() {
			docker, err := e.shell(command)
			if err != nil {
				return err
			}
			r, err := f.client.Objects().List(ctx, &holdfast.ListRequest{Kind: kind})
			if err != nil {
				return err
			}
			var own []string
			for _, o := range r.Objects {
				v := o.Value()
				name, version := kinds.Of(kinds.All(), kind).Name(v), fmt.Sprint(v.GetMeta().SwarmVersion.GetIndex(), " ")
				switch kind {
				case holdfast.Kind_KIND_TASK:
					name = ""
				case holdfast.Kind_KIND_NETWORK:
					if version = ""; v.Annotated().Labels["com.docker.swarm.predefined"] != "" {
						continue // bridge and host, which docker shows as those of the engine
					}
				}
				own = append(own, strings.TrimSpace(v.GetID()+" "+version+name))
			}
			theirs := strings.FieldsFunc(docker, func(c rune) bool { return c == '\n' })
			for i := range theirs {
				theirs[i] = strings.TrimSpace(theirs[i])
			}
			slices.Sort(own)
			slices.Sort(theirs)
			theirs = slices.Compact(theirs) // docker names a task once for each node
			if slices.Compare(own, theirs) != 0 {
				return fmt.Errorf("%ss:\n%s\ndocker shows\n%s", cmp.Or(kinds.Of(kinds.All(), kind).Noun, "?"), strings.Join(own, "\n"), strings.Join(theirs, "\n"))
			}
		}
		return nil
	})
}

// leave takes the follower out of the swarm. What it has stays readable.
func (f *follower) leave() {
	f.t.Helper()
	code, err := f.machine.Start("follow", "--leave", "--state-dir", f.flags[slices.Index(f.flags, "--state-dir")+1]).WaitExit(within)
	if code != 0 || err != nil {
		f.t.Fatalf("exit code %d, %v", code, err)
	}
	f.says("created", "service", "history", "shop_web")
}
