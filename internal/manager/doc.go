// Package manager is the directory of all code that only managers run, apart from the public packages below holdfast/manager: the store and
// Raft, SwarmKit's Control service, and backups. It has no code itself: holdfast/manager assembles the groups below it. Each group may
// import only those after it in this list:
//
//	swarm, recovery, docker, engines, member, upgrade, handlers, orchestrator, leader, rules, auth, server
package manager
