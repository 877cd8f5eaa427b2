// Package host is the group that deals with the machine on which a program runs: its files, its addresses, and the program's version. It
// knows nothing of clusters.
package host
