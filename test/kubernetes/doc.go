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
//
// The tests are those of version 0.37.2. They cover conditional writes, paginated lists, reads at a revision, compaction, expiry, watches
// and watch progress. To run one of them:
//
//	go -C test/kubernetes test -trimpath -v -run 'TestStorage/RunTestList$' .
//
// The tests take about three minutes on two cores. On a new machine, compiling Kubernetes takes several minutes more, so make test, make
// test-full and make lint leave this module out.
//
// All 60 tests run and pass. TestSuiteIsComplete fails if Kubernetes' package has a test that is neither run nor listed in leftOut. A test
// may be listed there only if it depends on how etcd numbers its revisions.
//
// The tests run under these conditions:
//
//   - Each test gets a new cluster of three managers. Its client knows only one manager, which is not the leader.
//   - No manager fails during a test.
//   - The code in test/kubernetes, not the manager, evaluates Kubernetes' label and field selectors.
//   - Before each compaction, the test setup makes one extra write. Kubernetes makes such a write whenever it compacts etcd, so its tests
//     expect the revision to increase by one at that point.
package kubernetes
