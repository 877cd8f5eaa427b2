package service

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/internal/cli"
)

// flagCases are the flags of a create, those of an update after it, and a part of the spec's JSON, without quotes.
var flagCases = []struct{ create, update, want string }{
	{"--entrypoint 'sh -c \"a b\"'", "", "command:[sh,-c,a b]"},
	{"--entrypoint sh", "--entrypoint ''", "container:{}"},
	{"--hostname h -w /w -u u --stop-signal INT --stop-grace-period 3s", "", "hostname:h,dir:/w,user:u,stopSignal:INT,stopGracePeriod:3s"},
	{"--init -t", "", "init:true,tty:true"},
	{"--init -t --read-only", "--init=false --tty=false", "{init:false,readOnly:true}"},
	{"--isolation hyperv", "", "isolation:ISOLATION_HYPERV"},
	{"--oom-score-adj -5", "", "oomScoreAdj:-5"},
	{"--memory-swap 1k --memory-swappiness 0", "", "swapBytes:1024,memorySwappiness:0"},
	{"--memory-swappiness 7", "--memory-swap -1 --memory-swappiness -1", "{swapBytes:-1}"},
	{"--limit-cpu 1 --limit-memory 2 --reserve-cpu .5 --reserve-memory 4", "", "limits:{nanoCpus:1000000000,memoryBytes:2},reservations:{nanoCpus:500000000,memoryBytes:4}"},
	{"--limit-pids 9", "", "pidsLimit:9"},
	{"--log-driver a --log-opt k=v", "--log-opt l=w", "logDriver:{name:a,options:{k:v,l:w}}"},
	{"--log-driver a --log-opt k=v", "--log-driver b", "logDriver:{name:b}"},
	{"--log-opt k=v", "", "task:{container:{}}"},
	{"--cap-add kill --cap-add cap_chown --cap-drop kill --cap-drop all", "", "capabilityAdd:[CAP_CHOWN,CAP_KILL],capabilityDrop:[ALL]"},
	{"--cap-add kill --cap-drop chown", "--cap-drop kill --cap-add chown", "container:{}"},
	{"--cap-add kill --cap-drop chown", "--cap-add reset --cap-add bpf", "capabilityAdd:[CAP_BPF],capabilityDrop:[CAP_CHOWN]"},
	{"--cap-add kill --cap-drop chown", "--cap-drop reset", "{capabilityAdd:[CAP_KILL]}"},
	{"--health-cmd x --health-interval 1s --health-timeout 2s --health-retries 3", "", "test:[CMD-SHELL,x],interval:1s,timeout:2s,retries:3"},
	{"--health-cmd x --health-start-period 1s --health-start-interval 2s", "--health-cmd ''", "healthcheck:{startPeriod:1s,startInterval:2s}"},
	{"--no-healthcheck", "", "test:[NONE]"},
	{"--restart-condition on-failure --restart-delay 1s --restart-max-attempts 2 --restart-window 3s", "", "condition:ON_FAILURE,delay:1s,maxAttempts:2,window:3s"},
	{"--update-parallelism 2 --update-delay 1s --update-failure-action rollback", "", "update:{parallelism:2,delay:1s,failureAction:ROLLBACK"},
	{"--update-monitor 1s --update-max-failure-ratio .5 --update-order start-first", "", "update:{parallelism:1,monitor:1s,maxFailureRatio:0.5,order:START_FIRST"},
	{"--rollback-parallelism 2 --rollback-delay 1s --rollback-failure-action continue", "", "rollback:{parallelism:2,delay:1s,failureAction:CONTINUE"},
	{"--rollback-monitor 1s --rollback-max-failure-ratio .5 --rollback-order start-first", "", "rollback:{parallelism:1,monitor:1s,maxFailureRatio:0.5,order:START_FIRST"},
	{"--update-progress-deadline 1s --rollback-progress-deadline 2s", "", "progressDeadline:1s},rollback:{parallelism:1,monitor:5s,progressDeadline:2s"},
	{"--update-canary 2 --update-promote-after 3s", "", "canary:2,promoteAfter:3s"},
	{"--restart-max-delay 3s", "", "restartMaxDelay:3s"},
	{"--replicas 3 --replicas-max-per-node 2", "", "maxReplicas:2}},replicated:{replicas:3}"},
	{"--mode replicated-job --max-concurrent 3", "", "maxConcurrent:3,totalCompletions:3"},
	{"--mode replicated-job --max-concurrent 3 --replicas 5", "", "maxConcurrent:3,totalCompletions:5"},
	{"--endpoint-mode dnsrr", "", "mode:DNSRR"},
	{"--rebalance", "", "rebalance:true"},
	{"--sticky", "", "sticky:true"},
	{"--start-deadline 1s", "", "startDeadline:1s"},
	{"--replace-after never", "", "nodeLoss:{"},
	{"--schedule @daily --time-zone UTC --schedule-overlap wait --schedule-suspend", "", "cron:@daily,timeZone:UTC,overlap:WAIT,suspended:true"},
	{"", "--image i --args 'a b' --force", "{image:i,args:[a,b]},forceUpdate:1"},
	{"-l a -l b=1", "--label-rm a --label-add c=2", "annotations:{labels:{b:1,c:2}}"},
	{"--container-label a --container-label b=1", "--container-label-rm a --container-label-add c=2", "container:{labels:{b:1,c:2}}"},
	{"-e A=1 -e B=2 -e HERE", "--env-rm A --env-add B=2 --env-add C", "env:[B=2,HERE=yes,C]"},
	{"-e A=2 --env-file good.env", "", "env:[B='x' ,HERE=yes,A=2]"},
	{"-p 1:2 -p 3:4", "--publish-rm 2 --publish-add 5:6", "ports:[{targetPort:4,publishedPort:3},{targetPort:6,publishedPort:5}]"},
	{"--mount dst=/a --mount dst=/b", "--mount-rm /a --mount-add dst=/c", "mounts:[{type:VOLUME,target:/b},{type:VOLUME,target:/c}]"},
	{"-p 1-2:9 -p 0:8", "--publish-add published=0,target=7", "[{targetPort:7},{targetPort:8},{targetPort:9,publishedPort:1},{targetPort:9,publishedPort:2}]"},
	{"--mount src=v,dst=/a", "--mount-add type=bind,src=./x,dst=/b", "mounts:[{source:/"},
	{"--constraint c --constraint b", "--constraint-rm c --constraint-add a", "constraints:[a,b]"},
	{"--placement-pref spread=a --placement-pref spread=b", "--placement-pref-rm spread=a --placement-pref-add spread=c", "[{spread:{spreadDescriptor:b}},{spread:{spreadDescriptor:c}}]"},
	{"--generic-resource a=1 --generic-resource b=1", "--generic-resource-rm a", "generic:[{discreteResourceSpec:{kind:b,value:1}}]"},
	{"--generic-resource a=1", "--generic-resource-add a=2", "reservations:{generic:[{discreteResourceSpec:{kind:a,value:2}}]"},
	{"--depends-on a --depends-on b", "--depends-on-rm a --depends-on-add c", "dependsOn:[{service:b},{service:c}]"},
	{"--group c --group b", "--group-rm c --group-add a", "groups:[a,b]"},
	{"--dns ::3 --dns ::2", "", "nameservers:[::3,::2]"},
	{"--dns ::3 --dns ::2", "--dns-rm ::3 --dns-add ::1", "nameservers:[::1,::2]"},
	{"--dns-search c --dns-search b", "--dns-search-rm c --dns-search-add a", "search:[a,b]"},
	{"--dns-option c --dns-option b", "--dns-option-rm c --dns-option-add a", "options:[a,b]"},
	{"--host a:::1 --host a=[::2] --host b:1.1.1.1", "--host-rm a:::1 --host-rm b --host-add c:host-gateway", "hosts:[::2 a,host-gateway c]"},
	{"--sysctl a=1 --sysctl b=2", "--sysctl-rm a=1 --sysctl-add c=3", "sysctls:{b:2,c:3}"},
	{"--ulimit nproc=1 --ulimit nofile=1:2", "--ulimit-rm nproc --ulimit-add core=-1", "ulimits:[{name:core,soft:-1,hard:-1},{name:nofile,soft:1,hard:2}]"},
	{"", "--dns-rm ::1 --constraint-rm a --generic-resource-rm a", "task:{container:{}}"},

	{"--dns here", "", "--dns: here is not an IP address"},
	{"--host a", "", "--host: a is not HOST:IP"},
	{"--ulimit nofile=2:1", "", "--ulimit: nofile=2:1 is not a limit"},
	{"--generic-resource gpu=one", "", "is not KIND=NUMBER"},
	{"--oom-score-adj 1001", "", "is not between -1000 and 1000"},
	{"--env-file bad.env", "", "--env-file: bad.env: line 2 must be KEY or KEY=VALUE"},
}

func TestFlagsSetFields(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"good.env": "\ufeffA=1\r\n # no\n\n  B='x' \nHERE\nABSENT", "bad.env": "A=1\nexport B=2"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	env := &command.Env{Environ: []string{"HERE=yes"}}
	encode, tested := env.Printer().Encode, map[string]bool{}
	for _, c := range flagCases {
		create, update, spec := &createOptions{}, &updateOptions{}, &api.ServiceSpec{}
		create.flags(env, &cobra.Command{})
		update.flags(env, &cobra.Command{})
		parse(t, &create.edits, c.create, tested)
		parse(t, &update.edits, c.update, tested)
		container(spec)
		var got bytes.Buffer
		if err := errors.Join(setMode(spec, create.mode), create.edits.apply(spec), update.edits.apply(spec)); err != nil {
			got.WriteString(err.Error())
		} else if err := (cli.Printer{Out: &got, Encode: encode}).Line(spec); err != nil {
			t.Fatal(err)
		}
		if text := strings.ReplaceAll(got.String(), `"`, ""); !strings.Contains(text, c.want) {
			t.Errorf("create %s, update %s: no %s in %s", c.create, c.update, c.want, text)
		}
	}
	for name, ok := range tested {
		if !ok {
			t.Errorf("no case has --%s", name)
		}
	}
}

// parse parses a command line, and notes for each flag whether it has been given so far.
func parse(t *testing.T, e *edits, line string, given map[string]bool) {
	t.Helper()
	words, err := values.SplitWords(line)
	if err := errors.Join(err, e.fs.Parse(words)); err != nil {
		t.Fatal(err)
	}
	for _, f := range e.flags {
		given[f.name] = given[f.name] || e.fs.Changed(f.name)
	}
}
