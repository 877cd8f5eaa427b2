// Command plugin is the managed Docker plugin with which test/engines checks cluster volumes and secret drivers.
//
//	plugin csi SOCKET DIR NODE   serve as the CSI driver of a node
//	plugin secrets SOCKET DIR    serve as a secret provider
//
// All instances of a test share the directory DIR. They keep their state there, and append one line for each request to DIR/log:
//
//	create VOLUME                also delete
//	attach VOLUME NODE           also stage, publish, unpublish, unstage and detach
//	detach VOLUME NODE while staged
//	refused attach VOLUME NODE: REASON
//	secret NAME TASK
//
// Calls that concern no volume, such as Probe, are not logged. While a file such as DIR/hold-attach exists, the calls of that name wait.
//
// The volume parameter fail=TEXT makes creation fail. With password=VALUE, create, attach and stage need that value in the CSI secret
// "password". The labels of a secret are described at provider.Get.
//
// The driver refuses calls that are out of order, and a second attachment of a single-node volume. It passes the sanity suite of
// kubernetes-csi, which runs without real mounts:
//
//	go -C test/plugins test ./...
//
// It is a module of its own, so that Holdfast does not depend on the CSI sanity suite and Docker's plugin helpers.
package main

import (
	"errors"
	"log"
	"net"
	"os"

	"github.com/docker/go-plugins-helpers/secrets"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	isDriver, isProvider := len(args) == 4 && args[0] == "csi", len(args) == 3 && args[0] == "secrets"
	if !isDriver && !isProvider {
		return errors.New("usage: plugin csi SOCKET DIR NODE, or plugin secrets SOCKET DIR")
	}
	socket, dir := args[1], shared(args[2])
	// An instance that was killed leaves its socket behind.
	if err := removeIfExists(socket); err != nil {
		return err
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	if isProvider {
		return secrets.NewHandler(provider{dir}).Serve(listener)
	}
	d, err := newDriver(dir, args[3], bindMounts{})
	if err != nil {
		return err
	}
	return d.server().Serve(listener)
}
