// Package server is the group that decides what happens to every call: how its request is read, who may call the method, whether it is
// forwarded to the leader, and how the objects that it names are found. What a call does is left to the group handlers, and what the scope
// of a certificate allows to auth.
package server
