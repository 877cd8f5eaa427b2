// Package handlers is the group that decides what each call of Holdfast's gRPC and HTTP APIs does: objects, watches, stacks and their
// releases, members and certificates. Whether a write is valid is left to the group rules. SwarmKit's Control service is in
// holdfast/manager/controlapi, and Docker's API in the group docker.
package handlers
