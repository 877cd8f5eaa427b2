// Package managerengine serves manager engines: Docker Engines that are SwarmKit managers in name, so that their own socket has the swarm's
// API.
//
// Each is in a Raft group of its own with Holdfast's managers. These never vote, so the engine never leads. Holdfast's leader sends it
// entries, which makes the engine take it for its leader, and pass all calls on to it. This feed goes one way: it has no quorum, and no
// write waits for it. It has only what the engine needs for itself: the cluster object, and the objects that docker events reports.
//
// Feeder sends the feed, and Calls adapts the calls that come back.
package managerengine
