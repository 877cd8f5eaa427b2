// Package swarmkit sends the requests of SwarmKit's swarmctl to a manager:
//
//	go -C test/swarmkit test -count=1 ./...
//
// It is a module of its own, because SwarmKit's API registers the same protobuf names as ours, and one
// program cannot contain both. The program in the folder oracle is SwarmKit's side of test/differential.
package swarmkit
