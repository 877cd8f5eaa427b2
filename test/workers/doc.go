// Package workers has simulated Docker Engines, which need no Docker. They join real managers with a token, keep to the protocol, and start
// nothing:
//
//	w, err := workers.Join(ctx, "127.0.0.1:2377", token, "127.0.0.9")
//	go w.Run(ctx)
//	w.Containers(api.TaskState_RUNNING)
//
// The tests of this package check what needs many engines, or engines that come back.
//
// Hundreds of engines start tasks, reconnect at the same time and renew their certificates. They also lose the leader while tasks start,
// end and are replaced.
//
// # The web UI
//
// The tests use every action of the web UI. They also follow every link, as an admin and as a read-only user, and check that no secret data
// is shown.
//
// make test-full adds these tests in headless Chromium. No other browser is tested.
//
//   - Find the cause of a failing update, and roll the update back, using the keyboard.
//   - Keep using the web UI while the leader is killed and the quorum is lost.
//   - Visit all views, with HTML markup in every field that accepts it.
package workers
