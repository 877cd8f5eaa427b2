// Package contract has only tests. They state each promise of the store once, and check it through Go's client, plain gRPC and HTTP.
//
// A rule that only one client knows fails here for the others. Move it into the manager then.
package contract
