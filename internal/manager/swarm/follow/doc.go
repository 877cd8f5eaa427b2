// Package follow keeps the objects of a Docker swarm in a Holdfast cluster. The swarm's managers go on as before.
//
// Importer stores what they agree on: one transaction for each entry of their log. Nothing else may change these objects. Store, which the
// API services write to, sees to that. It sends requests that go back to an earlier state to the swarm's leader.
package follow
