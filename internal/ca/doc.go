// Package ca is the cluster's certificate authority: its root, the certificates of nodes and people, join tokens, and
// the TLS credentials that gRPC uses.
//
//	root, err := ca.NewRoot(time.Now())
//	key, request, err := ca.NewRequest()
//	chain, err := root.Issue(request, ca.Identity{Name: nodeID, Role: ca.Manager, Cluster: clusterID}, ca.Life(time.Now(), 90*day))
//
// Certificates look like SwarmKit's, so that Docker Engines accept them. The package keeps no state but that of a
// Keychain, and reads no clock: callers pass the time.
package ca
