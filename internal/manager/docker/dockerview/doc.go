// Package dockerview presents errors, statuses and changes to Docker's clients as a Docker swarm does. The socket of a managerd and the
// calls of manager engines both use it, so that they answer alike. Nothing that it returns is stored, and ctl keeps Holdfast's own wording.
//
//	code, text := dockerview.Error(err) // "only updates to Labels are allowed; create another secret ..."
//	shown := dockerview.Task(t)         // "no suitable node (insufficient resources on 1 node)"
package dockerview
