package oneoff_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/oneoff"
	"holdfast/cmd/ctl/internal/testsupport/simcluster"
	"holdfast/internal/cli"
	"holdfast/internal/testsupport/prereq"
)

const shop = `
services:
  web: {image: "web:1", secrets: [key], configs: [settings]}
secrets:
  key: {environment: KEY}
configs:
  settings: {content: a}
`

// scene is a cluster with the stack shop, in which one-off commands take three minutes.
type scene struct {
	*simcluster.Cluster
	t       *testing.T
	logsErr error
	printed []api.LogMessage
	stdout  io.Writer // nil for the result's output
	cancel  context.CancelCauseFunc
	result  chan simcluster.Result
}

func isOneOff(c *simcluster.Container) bool { return strings.Contains(c.Service, "-run_") }

func behavior(c *simcluster.Container) simcluster.Behavior {
	switch {
	case c.Image == "missing:1":
		return simcluster.Behavior{IsRejected: true}
	case c.Image == "gone-from-n2:1" && isOneOff(c) && c.Node == "n2":
		return simcluster.Behavior{IsRejected: true}
	case c.Image == "slow:1" && !isOneOff(c):
		return simcluster.Behavior{Shutdown: 4 * time.Second}
	case isOneOff(c):
		return simcluster.Behavior{Exit: api.TaskState_COMPLETE, Lifetime: 3 * time.Minute, Shutdown: 5 * time.Second}
	}
	return simcluster.Behavior{IsUnhealthy: c.Image == "crashes:1"}
}

func play(t *testing.T, name string, story func(*scene)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			config := simcluster.Config{Engines: []string{"n1", "n2"}, Behavior: behavior}
			s := &scene{Cluster: simcluster.New(t, config), t: t, result: make(chan simcluster.Result, 1)}
			s.ctl(0, "stack deploy -c - shop", shop)
			story(s)
		})
	})
}

func (s *scene) ctl(code int, line string, stdin ...string) string {
	s.t.Helper()
	r := s.Ctl(simcluster.Command{Line: line, Stdin: strings.Join(stdin, ""), Environ: []string{"KEY=1"}, Patience: time.Minute})
	if r.Code != code {
		s.t.Fatalf("%s: %+v", line, r)
	}
	return r.Output
}

// start begins a command, and gives it time to start.
func (s *scene) start(o oneoff.Options) {
	c, err := client.New(client.Options{Endpoints: []string{"unix:///m"}, Dial: s.Manager.Dial})
	if err != nil {
		s.t.Fatal(err)
	}
	logs := func(context.Context, *api.SubscribeLogsRequest) iter.Seq2[*api.SubscribeLogsMessage, error] {
		return func(yield func(*api.SubscribeLogsMessage, error) bool) {
			yield(&api.SubscribeLogsMessage{Messages: s.printed}, s.logsErr)
		}
	}

	ctx, cancel := context.WithCancelCause(s.t.Context())
	s.cancel = cancel
	o.Command = []string{"migrate"}
	go func() {
		defer c.Close()
		var out strings.Builder
		streams := cli.Streams{Out: cmp.Or[io.Writer](s.stdout, &out), Err: &out}
		runner := oneoff.Runner{Env: &command.Env{Streams: streams}, Client: c, Logs: logs}
		err := runner.Run(ctx, o)
		cli.Report(&out, err)
		s.result <- simcluster.Result{Code: cli.ExitCode(err), Output: out.String()}
	}()
	time.Sleep(5 * time.Second)
}

// ends waits for the command, and checks its result and the number of jobs that remain.
func (s *scene) ends(code int, text string, jobs int) {
	s.t.Helper()
	r := <-s.result
	s.t.Log(r.Output)
	if r.Code != code || !strings.Contains(r.Output, text) || len(s.jobs()) != jobs {
		s.t.Fatalf("got the code %d and the jobs %v, want %d with %q and %d jobs", r.Code, s.jobs(), code, text, jobs)
	}
}

func (s *scene) jobs() []string {
	return strings.Fields(s.ctl(0, "service ls -q --filter label=holdfast.one-off"))
}

// container returns the container of the command, and checks that there never was a second one.
func (s *scene) container() simcluster.Container {
	s.t.Helper()
	s.Lock()
	defer s.Unlock()
	all := slices.DeleteFunc(slices.Clone(s.Containers), func(c *simcluster.Container) bool { return !isOneOff(c) })
	if len(all) != 1 {
		s.t.Fatalf("the command has had %d containers", len(all))
	}
	return *all[0]
}

func TestEventsDuringARun(t *testing.T) {
	prereq.Long(t)
	for name, test := range map[string]struct {
		event      func(*scene)
		code, jobs int
		text       string
	}{
		"nothing":      {event: func(*scene) {}, text: "with the image web:1"},
		"a deployment": {event: func(s *scene) { s.ctl(0, "stack deploy -c - shop", "services: {other: {image: 'web:2'}}") }},
		"a rotation":   {event: func(s *scene) { s.ctl(0, "secret rotate -d shop_key -", "2") }},
		"a drain":      {event: func(s *scene) { s.ctl(0, "node drain --detach "+s.container().Node) }},
		"an election":  {event: func(s *scene) { s.Manager.Elect() }},
		"stack rm":     {event: func(s *scene) { s.ctl(cli.ExitConflict, "stack rm shop") }},
		"service rm":   {event: func(s *scene) { s.ctl(0, "service rm "+s.jobs()[0]) }, code: 1, text: "was removed before"},
		"a scaling":    {event: func(s *scene) { s.ctl(0, "service scale -d "+s.jobs()[0]+"=0") }, code: 1, jobs: 1, text: "was changed"},
		"a reboot":     {event: func(s *scene) { s.Reboot(time.Second) }, code: 1, text: "did not complete"},
		"the restart of the only manager": {event: func(s *scene) {
			s.Manager.Stop()
			time.Sleep(8 * time.Second)
			s.Manager.Start()
		}},
		"the deadline of a drain": {
			event: func(s *scene) { s.ctl(0, "node drain --deadline 1s "+s.container().Node) },
			code:  1, text: "did not complete",
		},
		"a lost node": {
			event: func(s *scene) {
				e := s.Engine(s.container().Node)
				s.Locked(func() { e.CutOff = true })
			},
			code: cli.ExitNoAnswer, jobs: 1, text: "may still be running: its node",
		},
	} {
		play(t, name, func(s *scene) {
			s.start(oneoff.Options{Service: "shop_web"})
			test.event(s)
			s.ends(test.code, test.text, test.jobs)
			time.Sleep(time.Minute)
			s.container()
		})
	}
}

func TestCancellation(t *testing.T) {
	play(t, "Ctrl-C", func(s *scene) {
		s.start(oneoff.Options{Service: "shop_web"})
		s.cancel(oneoff.Interrupted)
		s.ends(130, "removed the job", 0)
		if state := s.container().State; state != api.TaskState_SHUTDOWN {
			s.t.Errorf("the container is %v", state)
		}
	})

	for name, remove := range map[string]func(*scene){
		"ctl stack rm": func(s *scene) { s.ctl(0, "stack rm shop") },
		"docker stack rm": func(s *scene) {
			for _, path := range []string{"/services/shop_web", "/secrets/shop_key", "/configs/shop_settings", "/networks/shop_default"} {
				if err := s.Docker(http.MethodDelete, path, nil, nil); err != nil {
					s.t.Error(err)
				}
			}
		},
		"a deployment without the network, and its rollback": func(s *scene) {
			s.ctl(0, "stack deploy -c - shop", "{services: {web: {image: 'web:1', networks: [other]}}, networks: {other: {}}}")
			s.ctl(0, "stack rollback shop")
		},
	} {
		play(t, "a kill before "+name, func(s *scene) {
			s.start(oneoff.Options{Service: "shop_web"})
			s.cancel(nil)
			s.ends(1, "ctl service rm shop_web-run_", 1)

			time.Sleep(4 * time.Minute)
			s.ctl(0, "stack diff shop")
			s.ctl(cli.ExitNotFound, "stack get shop 2")
			s.ctl(cli.ExitConflict, "secret rm shop_key")
			if state := s.container().State; state != api.TaskState_COMPLETE || len(s.jobs()) != 1 {
				s.t.Errorf("the container is %v, and the jobs are %v", state, s.jobs())
			}

			remove(s)
			if jobs := s.jobs(); len(jobs) > 0 {
				s.t.Errorf("jobs remain: %v", jobs)
			}
		})
	}
}

func TestClosedPipe(t *testing.T) {
	play(t, "ctl ends at once, and names the job", func(s *scene) {
		reader, writer := io.Pipe()
		reader.Close() //nolint:errcheck,gosec // it cannot fail
		s.stdout, s.printed = writer, []api.LogMessage{{Timestamp: &types.Timestamp{Seconds: 1}, Data: []byte("y\n")}}
		s.start(oneoff.Options{Service: "shop_web"})
		s.ends(1, "may still be running: io: read/write on closed pipe", 1)
	})
}

func TestUnreadableOutput(t *testing.T) {
	play(t, "the job remains", func(s *scene) {
		s.logsErr = errors.New("no log")
		s.start(oneoff.Options{Service: "shop_web"})
		s.ends(1, "has ended (exit status 0), but its output is incomplete: no log", 1)
	})
}

// The managers of a simulated cluster have no supervisor.
func TestWithoutSupervisor(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "dump"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	r, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer pipe.Close()

	for name, test := range map[string]struct {
		options oneoff.Options
		stdout  io.Writer
		before  string
		code    int
		text    string
	}{
		"output to a pipe":      {stdout: pipe, text: "warning: the output cannot be checked"},
		"output to a file":      {stdout: file, code: cli.ExitConflict, text: "the output goes to a file"},
		"an input":              {options: oneoff.Options{Interactive: true}, code: cli.ExitConflict, text: "this manager has no relay"},
		"a terminal":            {options: oneoff.Options{TTY: true}, code: cli.ExitConflict, text: "cannot have an input or a terminal"},
		"an input without exec": {options: oneoff.Options{Interactive: true}, before: "cluster update --exec=false", code: 4, text: "need exec"},
	} {
		play(t, name, func(s *scene) {
			if test.before != "" {
				s.ctl(0, test.before)
			}
			s.stdout, test.options.Service = test.stdout, "shop_web"
			s.start(test.options)
			s.ends(test.code, test.text, 0)

			s.Lock()
			defer s.Unlock()
			if hasRun := slices.ContainsFunc(s.Containers, isOneOff); hasRun != (test.code == 0) {
				s.t.Errorf("the command has run: %v", hasRun)
			}
		})
	}
}

func TestPlacement(t *testing.T) {
	const data, perSlot = "--mount source=data,target=/d", "--mount source={{.Service.Name}}{{.Task.Slot}},target=/d"
	const stop = "service scale db=0"
	type options = oneoff.Options
	for name, test := range map[string]struct {
		create, then string
		options      options
		code         int
		text, volume string
	}{
		"a crashing service":       {create: "crashes:1"},
		"a failed update":          {create: "db:1", then: "service update -d --image crashes:1 db", text: "image crashes:1"},
		"a missing image":          {create: "missing:1", code: 1, text: "could not start: No such image"},
		"an unmet constraint":      {create: "--constraint node.labels.a==b db:1", code: 1, text: "node.labels.a"},
		"no controllers":           {create: "db:1", then: "cluster update --controllers=false", code: 1, text: "controllers"},
		"a service that never ran": {create: data + " --replicas 0 db:1"},
		"a stopped writer":         {create: data + " db:1", then: stop, volume: "data"},
		"a running writer":         {create: data + " db:1", code: 6, text: "--share-volumes"},
		"a writer between crashes": {create: data + " crashes:1", volume: "data"},
		"a writer that is allowed": {create: data + " db:1", options: options{ShareVolumes: true}, volume: "data"},
		"a reader":                 {create: data + ",readonly db:1", volume: "data"},
		"a bind mount":             {create: "--mount type=bind,source=/d,target=/d db:1", code: 6, text: "writes to /d"},
		"another service's writer": {create: data + " --replicas 0 db:1", then: "service create --name x " + data + " x:1", code: 6},
		"several slots":            {create: data + " --replicas 2 db:1", code: 2, text: "--slot"},
		"a stopped slot":           {create: perSlot + " --replicas 2 db:1", then: stop, options: options{Slot: 2}, volume: "db2"},
		"a running slot":           {create: perSlot + " --replicas 2 db:1", options: options{Slot: 2}, code: 6, text: "writes to db2"},
		"an unknown slot":          {create: data + " db:1", options: options{Slot: 2}, code: 7, text: "it has slot 1 on n"},
		"a global service":         {create: data + " --mode global db:1", code: 2, text: "--node"},
		"a global service's node":  {create: data + " --mode global db:1", options: options{Node: "n2", ShareVolumes: true}},
		"a paused home": {
			create: data + ",readonly --constraint node.id==n2 db:1", then: "node update --availability pause n2", code: 1, text: "paused",
		},
	} {
		play(t, name, func(s *scene) {
			s.ctl(0, "service create -d --name db "+test.create)
			time.Sleep(20 * time.Second)
			if test.then != "" {
				s.ctl(0, test.then)
				time.Sleep(5 * time.Second)
			}

			test.options.Service = "db"
			s.start(test.options)
			s.ends(test.code, test.text, 0)
			if test.volume != "" {
				s.checkData(test.volume, max(1, test.options.Slot))
			}
		})
	}
}

// checkData checks that the command has used the volume of a slot of db.
func (s *scene) checkData(volume string, slot uint64) {
	got := s.container()
	s.Lock()
	defer s.Unlock()
	i := slices.IndexFunc(s.Containers, func(c *simcluster.Container) bool { return c.Service == "db" && c.Slot == fmt.Sprint(slot) })
	if home := s.Containers[i].Node; got.Volume != volume || got.Node != home {
		s.t.Errorf("the command has used %s on %s, want %s on %s", got.Volume, got.Node, volume, home)
	}
}

func TestPreferredNode(t *testing.T) {
	prereq.Long(t)
	const bind, warning = "--mount type=bind,source=/d,target=/d ", "warning: the command runs on n1"
	for name, test := range map[string]struct {
		create, then, node string
		isCutOff, warns    bool
	}{
		"a running service":          {create: "db:1", node: "n2"},
		"a crashing service":         {create: bind + "crashes:1", node: "n2"},
		"a stopped service":          {create: bind + "db:1", then: "service scale db=0", node: "n2"},
		"a paused node":              {create: bind + "db:1", then: "node update --availability pause n2", node: "n1", warns: true},
		"a paused node and no mount": {create: "db:1", then: "node update --availability pause n2", node: "n1"},
		"a drained node":             {create: bind + "db:1", then: "service scale db=0; node drain n2", node: "n1", warns: true},
		"a node that is down":        {create: bind + "db:1", then: "service scale db=0", isCutOff: true, node: "n1", warns: true},
		"an unmet constraint": {
			create: bind + "--constraint node.labels.a!=b db:1", then: "service scale db=0; node update --label-add a=b n2",
			node: "n1", warns: true,
		},
	} {
		play(t, name, func(s *scene) {
			s.createOnN2(test.create)
			for line := range strings.SplitSeq(test.then, ";") {
				if line != "" {
					s.ctl(0, line)
				}
			}
			e := s.Engine("n2")
			s.Locked(func() { e.CutOff = test.isCutOff })
			time.Sleep(time.Minute)

			s.start(oneoff.Options{Service: "db", ShareVolumes: true})
			r := <-s.result
			if node := s.container().Node; r.Code != 0 || node != test.node || strings.Contains(r.Output, warning) != test.warns {
				s.t.Errorf("it ran on %s: %+v", node, r)
			}
		})
	}

	play(t, "a node that rejects the command", func(s *scene) {
		s.createOnN2("gone-from-n2:1")
		s.start(oneoff.Options{Service: "db"})
		s.ends(0, "", 0)
	})
}

// createOnN2 starts the service db on the node n2, which then has more tasks than the other one.
func (s *scene) createOnN2(flags string) {
	s.ctl(0, "node update --availability pause n1")
	s.ctl(0, "service create -d --name ballast --replicas 3 other:1")
	s.ctl(0, "service create -d --name db --restart-max-attempts 1 "+flags)
	time.Sleep(30 * time.Second)
	s.ctl(0, "node update --availability active n1")
}

// A rotation would give the job another spec, and a job whose run has failed then runs again.
func TestRotationLeavesCommandsAlone(t *testing.T) {
	play(t, "a failed command", func(s *scene) {
		s.start(oneoff.Options{Service: "shop_web"})
		s.cancel(context.Canceled)
		<-s.result
		s.Reboot(time.Second)
		time.Sleep(time.Minute)

		s.ctl(0, "secret rotate shop_key -", "2")
		s.ctl(0, "config rotate shop_settings -", "b")
		time.Sleep(time.Minute)
		s.container()
	})

	play(t, "a running command", func(s *scene) {
		s.start(oneoff.Options{Service: "shop_web"})
		s.ctl(0, "secret rotate shop_key -", "2")
		s.ends(0, "", 0)
	})
}

func TestCommandIsNotRestored(t *testing.T) {
	for _, verb := range []string{"restore", "restore --version 1", "rollback --to 1"} {
		play(t, verb, func(s *scene) {
			s.start(oneoff.Options{Service: "shop_web"})
			job := s.jobs()[0]
			s.ends(0, "", 0)

			r := s.Ctl(simcluster.Command{Line: "service " + verb + " " + job})
			if r.Code == 0 || strings.Contains(r.Output, "ctl service restore") || len(s.jobs()) > 0 {
				s.t.Errorf("got %+v", r)
			}
			s.t.Log(r.Output)
		})
	}
}

func TestUsage(t *testing.T) {
	play(t, "nothing runs", func(s *scene) {
		for _, args := range []string{"", "shop_web", "shop_web --", "shop_web ls -q", "-- shop_web ls", "--slot 0 shop_web -- ls"} {
			s.ctl(cli.ExitUsage, "service run "+args)
		}
	})
}
