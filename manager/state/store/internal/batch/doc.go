// Package batch gathers the changes of one log entry, and then makes the next records, index keys and usage of them in one step.
//
// A Batch never changes the state that it began with. It writes each page once, and never reads what it has written, because memdb copies
// its own nodes again after each read through a write transaction. One goroutine uses it, which is usually that of Apply.
package batch
