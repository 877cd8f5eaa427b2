// Package clusterkeys holds the rules for the symmetric keys in the cluster object: the unlock keys of managers, and the keys with which
// engines encrypt their gossip and overlay networks.
package clusterkeys
