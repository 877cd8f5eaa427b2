// Package testcluster runs managers as real processes, for end-to-end tests:
//
//	func TestMain(m *testing.M) { os.Exit(testcluster.Run(m)) }
//
//	func TestFailover(t *testing.T) {
//		c := testcluster.New(t, 3)
//		c.Leader().Kill()
//		if r := c.Ctl("service", "create", "--name", "web", "nginx"); r.Code != 0 {
//			t.Errorf("%+v", r)
//		}
//	}
//
// Run builds managerd and ctl once per test binary, with the race detector if the tests have it or
// HOLDFAST_RACE is set. scripts/test builds them once for all packages instead.
//
// Clusters have the default settings of managerd init, so their controllers run.
//
// A Cluster belongs to the test that created it. When that test ends, its processes are killed and its files
// removed. If the test failed, the last lines of each manager's log are printed.
//
// Functions that wait use Wait or Poll, and time out. Functions that take or hold a testing.TB fail the test,
// so they must be called from the test's own goroutine. Functions that return an error may be called from any
// goroutine.
package testcluster
