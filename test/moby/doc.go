// Package moby compares internal/model/convert with the conversion in Docker's engine:
//
//	go -C test/moby test -count=1 ./...
//
// It is a module of its own, so that Holdfast does not depend on the engine. The engine's side is the program in the folder oracle, because
// SwarmKit's API registers the same protobuf names as ours, and one program cannot contain both.
package moby
