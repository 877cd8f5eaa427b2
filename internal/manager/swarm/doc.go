// Package swarm is the group that decides how a Docker swarm is followed, taken over and handed back. Serving its engines afterwards is
// left to the group engines, and the data of earlier Holdfast releases to upgrade.
package swarm
