package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// cluster is a manager and the nodes a and b, which use the volume "data".
type cluster struct {
	t        *testing.T
	dir      shared
	drivers  map[string]*driver
	contexts map[string]map[string]string // the publish context of each node
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, dir: shared(t.TempDir()), drivers: map[string]*driver{}, contexts: map[string]map[string]string{}}
	must(t, c.run("start a"))
	must(t, c.run("start b"))
	return c
}

// run makes a call such as "attach a". More words follow the node: "multi", "fail", "locked" and "password" add to the request, and
// "forget" ignores the publish context in the reply.
func (c *cluster) run(step string) (err error) {
	words := strings.Fields(step)
	ctx, node, id := c.t.Context(), words[1], idPrefix+"data"
	d, staging, target := c.drivers[node], filepath.Join(string(c.dir), node, "staged"), filepath.Join(string(c.dir), node, "published")
	option := func(word, key, value string) map[string]string {
		if strings.Contains(step, word) {
			return map[string]string{key: value}
		}
		return nil
	}
	secrets, parameters := option("password", "password", "sesame"), option("locked", "password", "sesame")
	mode := &csi.VolumeCapability{AccessMode: &csi.VolumeCapability_AccessMode{Mode: csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER}}
	if strings.Contains(step, "multi") {
		mode.AccessMode.Mode = csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER
	}
	if strings.Contains(step, "fail") {
		parameters = map[string]string{"fail": "no space\nleft"}
	}
	switch words[0] {
	case "start":
		c.drivers[node], err = newDriver(c.dir, node, noMounts{})
	case "create":
		_, err = d.CreateVolume(ctx, &csi.CreateVolumeRequest{
			Name: "data", VolumeCapabilities: []*csi.VolumeCapability{mode}, Parameters: parameters, Secrets: secrets,
		})
	case "attach":
		var reply *csi.ControllerPublishVolumeResponse
		reply, err = c.drivers["a"].ControllerPublishVolume(ctx, &csi.ControllerPublishVolumeRequest{
			VolumeId: id, NodeId: node, VolumeCapability: mode, Secrets: secrets,
		})
		if !strings.Contains(step, "forget") {
			c.contexts[node] = reply.GetPublishContext()
		}
	case "stage":
		_, err = d.NodeStageVolume(ctx, &csi.NodeStageVolumeRequest{
			VolumeId: id, StagingTargetPath: staging, VolumeCapability: mode, PublishContext: c.contexts[node], Secrets: secrets,
		})
	case "publish":
		_, err = d.NodePublishVolume(ctx, &csi.NodePublishVolumeRequest{
			VolumeId: id, StagingTargetPath: staging, TargetPath: target, VolumeCapability: mode, PublishContext: c.contexts[node],
		})
	case "unpublish":
		_, err = d.NodeUnpublishVolume(ctx, &csi.NodeUnpublishVolumeRequest{VolumeId: id, TargetPath: target})
	case "unstage":
		_, err = d.NodeUnstageVolume(ctx, &csi.NodeUnstageVolumeRequest{VolumeId: id, StagingTargetPath: staging})
	case "detach":
		_, err = c.drivers["b"].ControllerUnpublishVolume(ctx, &csi.ControllerUnpublishVolumeRequest{VolumeId: id, NodeId: node})
	case "delete":
		_, err = d.DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: id})
	default:
		c.t.Fatalf("unknown step %q", step)
	}
	return err
}

func lastLine(t *testing.T, dir shared) string {
	t.Helper()
	text, err := os.ReadFile(dir.path("log"))
	must(t, err)
	lines := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
	return lines[len(lines)-1]
}

func TestOrderOfCalls(t *testing.T) {
	const (
		mounted  = "create a, attach a, stage a, publish a, "
		locked   = "create a locked password, "
		early    = codes.FailedPrecondition
		password = ": the password is missing or wrong"
	)
	for _, c := range []struct {
		steps string // all but the last one succeed
		code  codes.Code
		line  string
	}{
		{"attach a", codes.NotFound, "refused attach data a: no volume has the ID id-data"},
		{"create a, attach c", codes.NotFound, "refused attach data c: no node has the ID c"},
		{"create a, attach a, attach b", early, "refused attach data b: the volume is attached to a"},
		{"create a multi, attach a, attach b", codes.OK, "attach data b"},
		{"create a, attach a, attach a forget, stage a", codes.OK, "stage data a"},
		{"create a, attach a, stage b", early, "refused stage data b: the volume is not attached to this node"},
		{
			"create a, attach a, detach a, attach a forget, stage a",
			codes.InvalidArgument, "refused stage data a: the publish context is not that of the attachment",
		},
		{"create a, attach a, publish a", early, "refused publish data a: the volume is not staged at that path"},
		{mounted + "start a, publish a", early, "refused publish data a: the volume is not staged at that path"},
		{mounted + "detach a, publish a", early, "refused publish data a: the volume is not attached to this node"},
		{mounted + "unstage a", early, "refused unstage data a: the volume is still published on this node"},
		{mounted + "unpublish a, unstage a, delete b", early, "refused delete data: the volume is attached to a"},
		{mounted + "unpublish a, unstage a, detach a", codes.OK, "detach data a"},
		{mounted + "detach a", codes.OK, "detach data a while staged"},
		{mounted + "detach b, attach b", early, "refused attach data b: the volume is attached to a"},
		{mounted + "detach a, attach b, stage b, publish b", codes.OK, "publish data b"},
		{mounted + "detach a, delete a", codes.OK, "delete data"},
		{"create a fail", codes.Internal, "refused create data: no space left"},
		{"create a locked", codes.Unauthenticated, "refused create data" + password},
		{locked + "attach a", codes.Unauthenticated, "refused attach data a" + password},
		{locked + "attach a password, stage a", codes.Unauthenticated, "refused stage data a" + password},
		{locked + "attach a password, stage a password", codes.OK, "stage data a"},
	} {
		t.Run(c.steps, func(t *testing.T) {
			cluster := newCluster(t)
			var err error
			for step := range strings.SplitSeq(c.steps, ", ") {
				must(t, err)
				err = cluster.run(step)
			}
			if line := lastLine(t, cluster.dir); status.Code(err) != c.code || line != c.line {
				t.Errorf("got %v and the line %q, want %v and %q", err, line, c.code, c.line)
			}
		})
	}
}

func TestRequisiteTopologyIsAccessible(t *testing.T) {
	zone := &csi.Topology{Segments: map[string]string{"zone": "north"}}
	reply, err := newCluster(t).drivers["a"].CreateVolume(t.Context(), &csi.CreateVolumeRequest{
		Name: "data", VolumeCapabilities: []*csi.VolumeCapability{{}},
		AccessibilityRequirements: &csi.TopologyRequirement{Requisite: []*csi.Topology{zone}},
	})
	must(t, err)
	if got := reply.Volume.AccessibleTopology; len(got) != 1 || !proto.Equal(got[0], zone) {
		t.Errorf("got %v, want %v", got, zone)
	}
}

func TestHoldDelaysOnlyItsCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, done := newCluster(t), make(chan error, 1)
		must(t, os.WriteFile(c.dir.path("hold-create"), nil, 0o600))
		go func() { done <- c.run("create a") }()
		synctest.Wait()
		must(t, c.run("delete a"))
		if len(done) > 0 {
			t.Error("the call did not wait")
		}
		must(t, os.Remove(c.dir.path("hold-create")))
		must(t, <-done)
	})
}
