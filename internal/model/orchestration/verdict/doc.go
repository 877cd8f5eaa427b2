// Package verdict decides whether the present spec of a service has worked, and to which version a rollback returns.
//
//	next, again := verdict.Judge(service, verdict.Evidence{Tasks: tasks, Node: nodeByID, Now: now})
//	back := verdict.PlainRollback(service, versions)
//
// The package has only the rules, and does no I/O. A verdict (api.Verdict) belongs to the present tasks of a service. When a change
// replaces those tasks, their last verdict becomes the outcome of that version (api.VersionRecord), by which rollbacks choose their
// targets. docs/adr/0019-verdicts.md says who writes these two, and who may only read them.
package verdict
