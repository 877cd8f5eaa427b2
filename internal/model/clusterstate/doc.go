// Package clusterstate recognizes and describes the conditions of a whole cluster that need an operator: a wrong clock, an unlock key that
// nobody has retrieved, a full quota, a takeover and a hand-back. Errors, logs, ctl and the web UI all use these words.
package clusterstate
