// Package docker is the group that decides what Docker's clients see: the routes of the Engine API, its words, and the engines that are
// managers in name. It is a client of its own manager, and leaves each change to the groups handlers and rules.
package docker
