package main

import (
	"context"
	"errors"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// driver is the CSI driver of one node.
type driver struct {
	csi.UnimplementedIdentityServer
	csi.UnimplementedControllerServer
	csi.UnimplementedNodeServer

	dir    shared
	node   string
	mounts mounter
}

// newDriver registers the node. The node's mounts ended with the previous instance, as in a reboot, but its attachments remain.
func newDriver(dir shared, node string, mounts mounter) (*driver, error) {
	return &driver{dir: dir, node: node, mounts: mounts}, dir.update(func(s *state) error {
		s.Nodes[node] = true
		for _, v := range s.Volumes {
			delete(v.Staged, node)
			delete(v.Published, node)
		}
		return nil
	})
}

func (d *driver) server() *grpc.Server {
	server := grpc.NewServer()
	csi.RegisterIdentityServer(server, d)
	csi.RegisterControllerServer(server, d)
	csi.RegisterNodeServer(server, d)
	return server
}

// call is a request that concerns a volume.
type call struct {
	verb, id, node string
	complete       bool   // the request has all required fields, apart from the volume's ID
	note           string // added to the log line
}

// do runs a call and logs its outcome. Both happen under the lock, so that the log has the order in which the calls took effect.
func (d *driver) do(ctx context.Context, c *call, change func(*state) error) error {
	if err := await(ctx, func() bool { return !d.dir.has("hold-" + c.verb) }); err != nil {
		return status.FromContextError(err).Err()
	}
	return d.dir.update(func(s *state) error {
		err := status.Error(codes.InvalidArgument, "a required field is missing")
		if c.complete && volumeName(c.id) != "" {
			err = change(s)
		}
		line := strings.TrimSpace(c.verb + " " + volumeName(c.id) + " " + c.node)
		if err == nil {
			return d.dir.log(line + c.note)
		}
		if logErr := d.dir.log("refused " + line + ": " + status.Convert(err).Message()); logErr != nil {
			return errors.Join(err, logErr)
		}
		return err
	})
}

// doWithVolume is like do, for calls that fail if the volume does not exist.
func (d *driver) doWithVolume(ctx context.Context, c *call, change func(*volume) error) error {
	return d.do(ctx, c, func(s *state) error {
		v, err := s.volume(c.id)
		if err != nil {
			return err
		}
		return change(v)
	})
}
