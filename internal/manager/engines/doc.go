// Package engines is the group that decides what the Docker Engines are sent, when a node counts as down, and how their containers, logs,
// plugins, local volumes and images are reached. Which tasks exist, and on which node, is left to the group orchestrator.
package engines
