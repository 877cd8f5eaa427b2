package manager_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/host/settings"
	"holdfast/internal/testsupport/prereq"
	"holdfast/manager"
)

// group is a cluster whose managers a test stops and starts.
type group struct {
	t       *testing.T
	configs []manager.Config
	running []*manager.Running // nil: stopped
}

func newGroup(t *testing.T) *group {
	t.Helper()
	t.Parallel()
	g := &group{t: t, configs: threeStopped(t), running: make([]*manager.Running, 3)}
	t.Cleanup(func() {
		for i := range g.running {
			g.stop(i)
		}
	})
	g.start(0, 1, 2)
	return g
}

// start starts managers, and returns when they serve.
func (g *group) start(which ...int) {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.t.Context(), 2*time.Minute)
	defer cancel()

	started := make(chan error, len(which))
	for _, i := range which {
		go func() {
			var err error
			g.running[i], err = manager.Start(ctx, g.configs[i])
			started <- err
		}()
	}
	for range which {
		if err := <-started; err != nil {
			g.t.Fatal(err)
		}
	}
}

func (g *group) stop(i int) {
	if m := g.running[i]; m != nil {
		g.running[i] = nil
		if err := m.Stop(); err != nil {
			g.t.Error(err)
		}
	}
}

// change changes the cluster's settings through a manager.
func (g *group) change(through int, rotation *api.KeyRotation, edit func(*api.Cluster)) {
	g.t.Helper()
	c := g.cluster(through)
	edit(c)
	_, err := api.NewControlClient(g.conn(through)).UpdateCluster(g.t.Context(), &api.UpdateClusterRequest{
		ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec, Rotation: rotation,
	})
	if err != nil {
		g.t.Fatal(err)
	}
}

// update locks managers and gets the key, or unlocks them.
func (g *group) update(through int, lock bool, rotation *api.KeyRotation) {
	g.t.Helper()
	g.change(through, rotation, func(c *api.Cluster) { c.Spec.EncryptionConfig.AutoLockManagers = lock })
	if lock {
		g.key(through)
	}
}

func (g *group) key(through int) string {
	g.t.Helper()
	r, err := api.NewCAClient(g.conn(through)).GetUnlockKey(g.t.Context(), &api.GetUnlockKeyRequest{})
	if err != nil {
		g.t.Fatal(err)
	}
	return ca.FormatUnlockKey(r.UnlockKey)
}

// keysOnDisk returns the file with a manager's data keys.
func (g *group) keysOnDisk(i int) string {
	b, err := os.ReadFile(filepath.Join(g.configs[i].StateDir, "data-keys.json"))
	if err != nil {
		g.t.Fatal(err)
	}
	return string(b)
}

func (g *group) waitLocked(locked bool, which ...int) {
	g.t.Helper()
	for _, i := range which {
		eventually(g.t, func() bool { return strings.Contains(g.keysOnDisk(i), `"locked": true`) == locked })
	}
}

// A locked manager is unlocked by one that runs, also if the key was replaced while it was off, and if there is no quorum.
func TestPeersUnlock(t *testing.T) {
	prereq.Long(t)
	g := newGroup(t)
	g.update(0, true, nil)
	g.waitLocked(true, 0, 1, 2)
	g.stop(2)
	before := g.keysOnDisk(0)
	g.update(0, true, &api.KeyRotation{ManagerUnlockKey: true})
	eventually(t, func() bool { return g.keysOnDisk(0) != before })
	g.start(2)
	g.stop(1)
	g.stop(2)
	g.start(1, 2)
	g.stop(2)
	g.update(0, false, nil)
	g.waitLocked(false, 0, 1)
	g.start(2)
	g.waitLocked(false, 2)
}

// Whoever turns autolock off may discard the key as soon as the call has returned.
func TestAutolockIsOffOnReturn(t *testing.T) {
	g := newGroup(t)
	for through := range g.running {
		g.update(through, true, nil)
		g.waitLocked(true, 0, 1, 2)
		g.update(through, false, nil)
		for i := range g.running {
			if strings.Contains(g.keysOnDisk(i), `"locked": true`) {
				t.Errorf("after a call to manager %d, manager %d is still locked", through, i)
			}
		}
	}
}

// After all managers were off, a person must unlock one of them, and that unlocks the others.
func TestPersonUnlocks(t *testing.T) {
	prereq.Long(t)
	g := newGroup(t)
	g.update(0, true, nil)
	g.waitLocked(true, 0, 1, 2)
	key := g.key(0)
	for i := range g.running {
		g.stop(i)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		g.start(0, 1, 2)
	}()
	socket := dial(t, "unix://"+settings.DevSocket(g.configs[0].StateDir), insecure.NewCredentials())
	eventually(t, func() bool {
		_, err := api.NewControlClient(socket).ListClusters(t.Context(), &api.ListClustersRequest{})
		return strings.Contains(errkind.FromStatus(err).Error(), "locked")
	})
	unlock := func(key string) error {
		_, err := holdfast.NewClusterClient(socket).Unlock(t.Context(), &holdfast.UnlockRequest{Key: key})
		return errkind.FromStatus(err)
	}
	if err := unlock("x"); !errkind.Is(err, errkind.Invalid) {
		t.Errorf("a malformed key: %v", err)
	}
	if err := unlock(ca.FormatUnlockKey(make([]byte, 32))); !errkind.Is(err, errkind.NotAllowed) {
		t.Errorf("a wrong key: %v", err)
	}
	// The manager replaces its servers once it is unlocked. A call that is under way then must still get its answer.
	slow, err := socket.NewStream(t.Context(), &grpc.StreamDesc{}, "/holdfast.v1.Cluster/Unlock")
	if err := errors.Join(err, unlock(key)); err != nil {
		t.Fatal(err)
	}
	socket.WaitForStateChange(t.Context(), connectivity.Ready)
	err = errors.Join(slow.SendMsg(&holdfast.UnlockRequest{Key: key}), slow.RecvMsg(&holdfast.UnlockResponse{}))
	if err == nil || !strings.Contains(err.Error(), "is not locked") {
		t.Errorf("a call that was under way: %v", err)
	}
	<-done
}

// The unlock key is replaced when a manager is removed, and not given to that one anymore.
func TestRemovedManagerStaysLocked(t *testing.T) {
	prereq.Long(t)
	g := newGroup(t)
	g.update(0, true, nil)
	g.waitLocked(true, 0, 1, 2)
	key, gone := g.key(0), g.running[2].NodeID
	g.stop(2)
	cluster := holdfast.NewClusterClient(g.conn(0))
	members, err := cluster.Members(t.Context(), &holdfast.MembersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range members.Members {
		if m.NodeID == gone {
			if _, err := cluster.RemoveMember(t.Context(), &holdfast.RemoveMemberRequest{RaftID: m.RaftID}); err != nil {
				t.Fatal(err)
			}
		}
	}
	eventually(t, func() bool { return g.key(0) != key })
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if m, err := manager.Start(ctx, g.configs[2]); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("it has started: %v, %v", m, err)
	}
}

// No file of the state folder contains a secret that can be read without the data keys.
func TestStateIsEncrypted(t *testing.T) {
	const secret = "correct horse battery staple"
	dir := filepath.Join(t.TempDir(), "m")
	m := start(t, dir, manager.Config{})
	_, err := api.NewControlClient(m.control(t)).CreateSecret(t.Context(), &api.CreateSecretRequest{
		Spec: &api.SecretSpec{Annotations: api.Annotations{Name: "a"}, Data: []byte(secret)},
	})
	if err != nil {
		t.Fatal(err)
	}
	token := tokens(t, m.control(t)).Manager
	m.TakeSnapshot()
	eventually(t, func() bool {
		found, err := filepath.Glob(filepath.Join(dir, "raft", "snap", "*.snap"))
		return err == nil && len(found) > 0
	})
	files := 0
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) { // the manager is running, and has renamed a temporary file since the directory was read
			return nil
		}
		files++
		for _, canary := range []string{secret, token} {
			for _, form := range []string{
				canary, hex.EncodeToString([]byte(canary)), strings.TrimRight(base64.StdEncoding.EncodeToString([]byte(canary)), "="),
			} {
				if bytes.Contains(data, []byte(form)) {
					t.Errorf("%s contains %s", path, form)
				}
			}
		}
		return err
	})
	if err != nil || files < 5 {
		t.Errorf("%d files, %v", files, err)
	}
}

// If all managers stop before anybody has got a new unlock key, they start as they did before it.
func TestUnshownKeyLocksNobodyOut(t *testing.T) {
	t.Parallel()
	cfg := manager.Config{StateDir: t.TempDir()}
	g := &group{t: t, configs: []manager.Config{cfg}, running: make([]*manager.Running, 1)}
	defer g.stop(0)
	opensWith := func(key string) bool {
		_, err := manager.Verify(cfg.StateDir, func() ([]byte, error) { return ca.ParseUnlockKey(key) })
		return err == nil
	}
	startWith := func(key string) {
		started := make(chan struct{})
		go func() {
			defer close(started)
			g.start(0)
		}()
		eventually(t, func() bool {
			socket := dial(t, "unix://"+settings.DevSocket(cfg.StateDir), insecure.NewCredentials())
			_, err := holdfast.NewClusterClient(socket).Unlock(t.Context(), &holdfast.UnlockRequest{Key: key})
			return err == nil
		})
		<-started
	}
	g.start(0)
	g.change(0, nil, func(c *api.Cluster) { c.Spec.EncryptionConfig.AutoLockManagers = true })
	if g.stop(0); !opensWith("") {
		t.Fatal("it is locked with a key that nobody has")
	}
	g.start(0)
	first := g.key(0)
	g.waitLocked(true, 0)
	for range 2 {
		g.change(0, &api.KeyRotation{ManagerUnlockKey: true}, func(*api.Cluster) {})
		eventually(t, func() bool { return strings.Contains(g.keysOnDisk(0), `"former"`) })
		if g.stop(0); opensWith("") || !opensWith(first) {
			t.Fatal("it is not locked with the last key that was shown")
		}
		startWith(first)
	}
	last := g.key(0)
	eventually(t, func() bool { return !strings.Contains(g.keysOnDisk(0), `"former"`) })
	if g.stop(0); opensWith(first) || !opensWith(last) {
		t.Error("it is not locked with the new key alone")
	}
}
