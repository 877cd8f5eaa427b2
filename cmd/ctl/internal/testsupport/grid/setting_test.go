package grid

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"
)

const (
	web = "s_web"
	db  = "s_db"
)

// setting is how the stack is configured throughout a story.
type setting struct {
	replicas      int
	isGlobal      bool
	failureAction string
	startsFirst   bool
	hasCanary     bool
	updateDelay   time.Duration
	longMonitor   time.Duration
	maxAttempts   int

	isUpgraded bool // just before the second action, the services have no verdicts, as after a migration of old data
	isParallel bool // both slots are updated at once, and one of the nodes pulls slowly
	hasVolume  bool // and another service has reserved most of the memory of its home
	hasJob     bool // web waits for a migration
	isPrivate  bool // the registry needs credentials
	ownSecrets bool // each version has a secret with another name
	wasMoved   bool // after version 1, the database got another directory by hand; later files have that one

	isYoung    bool   // the stack has no version 0
	neighbor   string // the program of a third service, which no file changes
	swapsPorts bool   // from version 2 on, web and a global proxy have each other's host ports
}

func settings() map[string]setting {
	return map[string]setting{
		"one":                      {replicas: 1},
		"one-rollback":             {replicas: 1, failureAction: "rollback"},
		"one-start-first":          {replicas: 1, startsFirst: true},
		"two":                      {replicas: 2},
		"two-rollback":             {replicas: 2, failureAction: "rollback"},
		"two-start-first-rollback": {replicas: 2, startsFirst: true, failureAction: "rollback"},
		"continue":                 {replicas: 2, failureAction: "continue"},
		"three":                    {replicas: 3},
		"global":                   {replicas: 2, isGlobal: true, failureAction: "rollback"},
		"canary":                   {replicas: 2, hasCanary: true},
		"delay":                    {replicas: 2, updateDelay: 10 * time.Second},
		"monitor":                  {replicas: 1, longMonitor: 15 * time.Second, failureAction: "rollback"},
		"attempts":                 {replicas: 2, maxAttempts: 2},
		"parallel":                 {replicas: 2, isParallel: true},
		"volume":                   {replicas: 1, hasVolume: true},
		"job":                      {replicas: 2, hasJob: true},
		"private":                  {replicas: 2, isPrivate: true, startsFirst: true},
		"secrets":                  {replicas: 1, ownSecrets: true},
		"upgraded":                 {replicas: 2, isUpgraded: true, failureAction: "rollback"},
		"moved":                    {replicas: 1, wasMoved: true},
		"young":                    {replicas: 1, isYoung: true},
		"neighbor":                 {replicas: 1, neighbor: "late"},
		"timer":                    {replicas: 1, neighbor: "work"},
		"swap":                     {replicas: 2, swapsPorts: true},
	}
}

func (s setting) monitor() time.Duration { return cmp.Or(s.longMonitor, 5*time.Second) }

func (s setting) parallelism() int {
	if s.isParallel {
		return 2
	}
	return 1
}

func (s setting) order() string {
	if s.startsFirst {
		return "start-first"
	}
	return "stop-first"
}

func (s setting) maxPerNode() int {
	if s.isParallel {
		return 1
	}
	return 0
}

func (s setting) labels() map[string]string {
	if s.hasCanary {
		return map[string]string{"holdfast.canary": "1"}
	}
	return map[string]string{}
}

func (s setting) secretOf(v version) string {
	if s.ownSecrets {
		return fmt.Sprint("s_key", v.number)
	}
	return "s_key"
}

// directoryOf returns where the file of a version has the database.
func (s setting) directoryOf(v version) string {
	if s.wasMoved && v.number > 1 {
		return "/new"
	}
	return "/old"
}

type object = map[string]any

// file returns the Compose file with a version of web, and a program for the database.
func (s setting) file(v version, dbProgram string) string {
	deploy := object{
		"replicas": s.replicas, "labels": s.labels(),
		"placement": object{"constraints": v.constraints(), "max_replicas_per_node": s.maxPerNode()},
		"update_config": object{
			"failure_action": cmp.Or(s.failureAction, "pause"), "order": s.order(), "parallelism": s.parallelism(),
			"delay": s.updateDelay.String(), "monitor": s.monitor().String(),
		},
	}
	if s.isGlobal {
		deploy["mode"] = "global"
		delete(deploy, "replicas")
	}
	if v.memory() > 0 {
		deploy["resources"] = object{"reservations": object{"memory": fmt.Sprint(v.memory())}}
	}
	if s.maxAttempts > 0 {
		deploy["restart_policy"] = object{"condition": "on-failure", "max_attempts": s.maxAttempts}
	}

	server := object{"image": v.image(), "secrets": []string{"key"}, "deploy": deploy}
	services := object{"web": server, "db": object{"image": "db:0-" + dbProgram, "volumes": []string{s.directoryOf(v) + ":/data"}}}
	file := object{"services": services, "secrets": object{"key": object{"environment": "KEY", "name": s.secretOf(v)}}}
	if s.hasVolume {
		server["volumes"] = []string{"data:/data"}
		file["volumes"] = object{"data": object{}}
	}
	if s.hasJob {
		server["depends_on"] = object{"job": object{"condition": "service_completed_successfully"}}
		once := object{"mode": "replicated-job", "restart_policy": object{"condition": "none"}}
		services["job"] = object{"image": v.migration(), "deploy": once}
	}
	s.addNeighbors(services, server, v)

	text, _ := json.Marshal(file) // it has only plain values
	return string(text)
}

// addNeighbors adds the services of a file that only some settings have. server is web.
func (s setting) addNeighbors(services, server object, v version) {
	switch s.neighbor {
	case "late":
		services["neighbor"] = object{"image": "neighbor:0-late"}
	case "work":
		services["neighbor"] = object{"image": "neighbor:0-work", "deploy": object{"restart_policy": object{"delay": "24h"}}}
	}

	if s.swapsPorts {
		onHost := func(port int) []object { return []object{{"target": 80, "published": port, "mode": "host"}} }
		own, other := 8001, 8002
		if v.number > 1 {
			own, other = other, own
		}
		server["ports"] = onHost(own)
		services["proxy"] = object{"image": "proxy:0-good", "ports": onHost(other), "deploy": object{"mode": "global"}}
	}
}
