// Package placement chooses nodes for tasks.
//
//	var s placement.Scheduler
//	more, err := s.Run(ctx, store, changes, time.Now())
//
// The scheduler works in batches, each of three steps:
//
//  1. follow reads what has changed in the store, and updates two summaries: the cluster, which knows what each node holds, and the queue
//     of pending tasks. Tasks that no node could take are not looked at again until something happens that may help them.
//  2. plan decides for some tasks: a node, or the reason why there is none. It reads only the summaries.
//  3. write stores the decisions that are still right, and takes the addresses. The others are made again.
//
// A new leader builds both summaries from the store. Balance uses the same filters and the same ranking to even out running tasks.
package placement
