// Package install tests what users do before they have a cluster: make install, the package under systemd, and a program of their
// own with the Go client.
package install
