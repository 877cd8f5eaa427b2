// Package kubernetes lets Kubernetes' storage tests judge Holdfast:
//
//	make kubernetes
//
// Store implements the interface behind which kube-apiserver keeps etcd, with Holdfast's public client alone. The tests run those of
// k8s.io/apiserver/pkg/storage/testing against it, through a follower of three managers.
//
// Store is no product, and must not make up for faults of the managers. It leaves expiry, order, counts and conflicts to them, and
// repeats a write only after a conflict, as the interface demands.
//
// This is a module of its own, so that the product does not depend on Kubernetes.
package kubernetes
