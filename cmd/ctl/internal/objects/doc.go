// Package objects is the group with the commands that work the same for every kind of object: ls, inspect, rm, history, diff and restore.
// A flag or a column that only one kind has is left to its noun in cmd.
package objects
