// Package diagnosis finds out what the managers do not know about a task: what it has printed, why its container was killed, and what it
// uses. The commands and the web UI both get their answers here.
//
//	for _, t := range diagnosis.Suspects(service, tasks, nodes, time.Now()) {
//		log, err := diagnosis.LogEnd(ctx, c, t)
//		…
//		findings, err := diagnosis.AskEngine(ctx, c.Containers(), t, notice)
//	}
//
// AskEngine and WatchUsage start a relay, which mounts the engine's socket. Call them only if the user has asked for that. Logs need no
// relay.
//
// The results contain text from containers. Callers must escape it, as cli.Clean does.
package diagnosis
