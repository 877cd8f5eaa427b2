package swarmdir

import (
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
)

// folder is a manager's directory that a test builds from records.
type folder struct {
	t       testing.TB
	path    string
	dataKey *[keySize]byte
	log     logWriter
	files   int
}

// newFolder returns the directory of member 1, which knows of two members.
func newFolder(t testing.TB) *folder {
	f := &folder{t: t, path: t.TempDir(), dataKey: newKey()}
	f.keys(map[string]*[keySize]byte{headerDataKey: f.dataKey}, nil)
	f.log.add(recordChecksum, nil)
	f.log.add(recordMetadata, f.encode(&api.RaftMember{RaftID: 1, NodeID: "node1"}))
	f.log.add(recordSnapshot, format(nil, 0, 0))
	f.member(1, 1)
	f.member(2, 2)
	f.change(3, &api.StoreAction{Action: api.StoreActionKind_STORE_ACTION_CREATE, Target: &api.StoreAction_Cluster{Cluster: &api.Cluster{ID: "swarm"}}})
	return f
}

// keys writes the key file. The data keys are encrypted with the unlock key, if there is one.
func (f *folder) keys(headers map[string]*[keySize]byte, unlock *[keySize]byte) {
	f.t.Helper()
	block := &pem.Block{Type: "PRIVATE KEY", Headers: map[string]string{headerUnlockKey: "0"}}
	for name, key := range headers {
		sealed, err := seal(key[:], unlock)
		if err != nil {
			f.t.Fatal(err)
		}
		block.Headers[name] = base64.StdEncoding.EncodeToString(sealed)
	}
	f.put(keyFile, pem.EncodeToMemory(block))
}

func (f *folder) put(name string, data []byte) {
	f.t.Helper()
	path := filepath.Join(f.path, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)); err != nil {
		f.t.Fatal(err)
	}
}

func (f *folder) encode(m interface{ Marshal() ([]byte, error) }) []byte {
	f.t.Helper()
	data, err := m.Marshal()
	if err != nil {
		f.t.Fatal(err)
	}
	return data
}

func (f *folder) raft(kind uint64, m proto.Message) {
	f.t.Helper()
	data, err := proto.Marshal(m)
	if err != nil {
		f.t.Fatal(err)
	}
	f.log.add(kind, data)
}

func (f *folder) entry(index, term uint64, kind raftpb.EntryType, data []byte) {
	f.t.Helper()
	sealed, err := seal(data, f.dataKey)
	if err != nil {
		f.t.Fatal(err)
	}
	f.raft(recordEntry, &raftpb.Entry{Index: &index, Term: &term, Type: &kind, Data: sealed})
}

// member adds an entry with which a member joins.
func (f *folder) member(index, id uint64) {
	f.t.Helper()
	data, err := proto.Marshal(&raftpb.ConfChange{NodeId: &id, Context: f.encode(&api.RaftMember{RaftID: id, NodeID: fmt.Sprint("node", id)})})
	if err != nil {
		f.t.Fatal(err)
	}
	f.entry(index, 1, raftpb.EntryType_EntryConfChange, data)
}

func (f *folder) leaves(index, id uint64) {
	f.t.Helper()
	data, err := proto.Marshal(&raftpb.ConfChange{NodeId: &id, Type: raftpb.ConfChangeType_ConfChangeRemoveNode.Enum()})
	if err != nil {
		f.t.Fatal(err)
	}
	f.entry(index, 1, raftpb.EntryType_EntryConfChange, data)
}

func (f *folder) change(index uint64, action *api.StoreAction) {
	f.t.Helper()
	f.entry(index, 1, raftpb.EntryType_EntryNormal, f.encode(&api.InternalRaftRequest{Action: []api.StoreAction{*action}}))
}

// config creates a config in an entry. Its ID and name are the same.
func (f *folder) config(index uint64, id string) {
	f.t.Helper()
	f.change(index, &api.StoreAction{Action: api.StoreActionKind_STORE_ACTION_CREATE, Target: &api.StoreAction_Config{Config: &api.Config{ID: id}}})
}

func (f *folder) commit(index uint64) {
	f.t.Helper()
	f.raft(recordHardState, &raftpb.HardState{Commit: &index})
}

// save writes the records so far as the next file of the log.
func (f *folder) save(rest ...byte) {
	f.t.Helper()
	f.put(filepath.Join(logs, fmt.Sprintf(logName, f.files, 0)), append(f.log.data, rest...))
	f.log.data = nil
	f.files++
}

// ids returns the IDs of all configs.
func ids(s *State) string {
	var all []string
	for _, c := range s.Store.Configs {
		all = append(all, c.ID)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestRead(t *testing.T) {
	for _, c := range []struct {
		name    string
		build   func(f *folder)
		index   uint64
		want    string // configs
		damaged bool
	}{
		{"up to the commit", func(f *folder) { f.config(4, "a"); f.config(5, "b"); f.commit(4) }, 4, "a", false},
		{"entries that were replaced", func(f *folder) {
			f.config(4, "a")
			f.config(5, "b")
			f.commit(3)
			f.config(4, "c")
			f.commit(5)
		}, 4, "c", false},
		{"the only manager", func(f *folder) { f.leaves(4, 2); f.commit(4); f.config(5, "a") }, 5, "a", false},
		{"removed", func(f *folder) {
			f.config(4, "a")
			f.config(5, "b")
			f.config(6, "c")
			remove := &api.StoreAction_Config{Config: &api.Config{ID: "a"}}
			f.change(7, &api.StoreAction{Action: api.StoreActionKind_STORE_ACTION_REMOVE, Target: remove})
			f.commit(7)
		}, 7, "b c", false},
		{"several files", func(f *folder) {
			f.config(4, "a")
			f.save()
			f.log.data = nil
			checksum := f.log.sum
			f.log.add(recordChecksum, nil)
			if f.log.sum != checksum {
				f.t.Error("the checksum does not run on")
			}
			f.commit(4)
		}, 4, "a", false},
		{"zeros at the end", func(f *folder) { f.config(4, "a"); f.commit(4); f.save(make([]byte, 4096)...) }, 4, "a", false},
		{"a record that was not written to its end", func(f *folder) {
			f.config(4, "a")
			f.commit(4)
			whole := len(f.log.data)
			f.config(5, "b")
			clear(f.log.data[whole+20:])
			f.save(make([]byte, 4096)...)
		}, 4, "a", false},
		{"the end is cut off", func(f *folder) {
			f.config(4, "a")
			f.commit(4)
			f.config(5, "b")
			f.log.data = f.log.data[:len(f.log.data)-9]
		}, 4, "a", true},
		{"damage", func(f *folder) {
			f.config(4, "a")
			f.commit(4)
			f.config(5, "b")
			f.log.data[len(f.log.data)-20] ^= 1
			f.commit(5)
		}, 4, "a", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFolder(t)
			c.build(f)
			if f.log.data != nil {
				f.save()
			}
			s, err := Read(f.path, "")
			if err != nil {
				t.Fatal(err)
			}
			if s.Index != c.index || ids(s) != c.want || (s.Damage != nil) != c.damaged {
				t.Errorf("entry %d: %q, damage: %v", s.Index, ids(s), s.Damage)
			}
			if s.ClusterID != "swarm" || s.NodeID != "node1" || s.RaftID != 1 {
				t.Errorf("%+v", s)
			}
		})
	}
}

func TestReadMembers(t *testing.T) {
	f := newFolder(t)
	f.member(4, 3)
	f.leaves(5, 2)
	f.commit(5)
	f.config(6, "a")
	f.save()
	s, err := Read(f.path, "")
	if err != nil {
		t.Fatal(err)
	}
	if len(s.Members) != 2 || s.Members[1].NodeID != "node3" || !slices.Equal(s.Removed, []uint64{2}) || s.Pending != 1 {
		t.Errorf("members %v, removed %v, %d pending", s.Members, s.Removed, s.Pending)
	}
}

func TestReadFails(t *testing.T) {
	for _, c := range []struct {
		name  string
		build func(f *folder)
		want  string
	}{
		{"entries are missing", func(f *folder) { f.config(6, "a") }, "6 comes after 3"},
		{"no log", func(f *folder) { f.log.data = nil; f.put(logs+"/0.tmp", nil) }, "contains no Raft log"},
		{"no cluster", func(f *folder) { f.commit(2) }, "0 clusters"},
		{"no manager", func(f *folder) { f.keys(nil, nil) }, "no state of a swarm manager"},
		{"another data key", func(f *folder) {
			f.keys(map[string]*[keySize]byte{headerDataKey: newKey()}, nil)
			f.commit(3)
		}, "none of the keys can decrypt the data"},
		{"an unknown kind", func(f *folder) { f.change(4, &api.StoreAction{}); f.commit(4) }, "entry 4: it changes an object of an unknown kind"},
		{"FIPS", func(f *folder) {
			sealed := f.encode(&api.MaybeEncryptedRecord{Algorithm: api.MaybeEncryptedRecord_FERNET_AES_128_CBC, Data: []byte("x")})
			f.raft(recordEntry, &raftpb.Entry{Index: new(uint64(4)), Data: sealed})
			f.commit(4)
		}, "FIPS"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFolder(t)
			c.build(f)
			if f.log.data != nil {
				f.save()
			}
			if s, err := Read(f.path, ""); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%+v, %v", s, err)
			}
		})
	}
	if _, err := Read(t.TempDir(), ""); !errkind.Is(err, errkind.NotFound) {
		t.Error(err)
	}
}

func TestLocked(t *testing.T) {
	f := newFolder(t)
	unlock, next := newKey(), newKey()
	before := f.dataKey
	f.config(4, "a")
	f.dataKey = next // the engine replaces the data key when autolock is switched on
	f.config(5, "b")
	f.commit(5)
	f.save()
	f.keys(map[string]*[keySize]byte{headerDataKey: before, headerPendingKey: next}, unlock)
	for name, key := range map[string]string{"no key": "", "another key": ca.FormatUnlockKey(newKey()[:]), "no unlock key": "x"} {
		if _, err := Read(f.path, key); !errors.Is(err, ErrLocked) || errkind.Hint(err) == "" {
			t.Errorf("%s: %v", name, err)
		}
	}
	s, err := Read(f.path, ca.FormatUnlockKey(unlock[:]))
	if err != nil || ids(s) != "a b" {
		t.Errorf("%+v, %v", s, err)
	}
}

// swarm returns a swarm with a manager and a worker.
func swarm(t testing.TB) *api.StoreSnapshot {
	t.Helper()
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	future := []byte{0x80, 0x7d, 1} // a field with the number 2000, which this version does not know
	return &api.StoreSnapshot{
		Clusters: []*api.Cluster{{ID: "swarm", RootCA: api.RootCA{CACert: root.Certificate, CAKey: root.Key}, VXLANUDPPort: 4789}},
		Nodes: []*api.Node{
			{ID: "manager", Role: api.NodeRole_MANAGER, Spec: api.NodeSpec{DesiredRole: api.NodeRole_MANAGER}},
			{ID: "worker", Meta: api.Meta{Version: api.Version{Index: 1234}}},
		},
		Services: []*api.Service{{ID: "web", XXX_unrecognized: future}},
	}
}

func TestWrite(t *testing.T) {
	given := swarm(t)
	dir := filepath.Join(t.TempDir(), "swarm")
	if err := Write(dir, given, WriteOptions{Addr: "192.0.2.1"}); err != nil {
		t.Fatal(err)
	}
	s, err := Read(filepath.Dir(dir), "")
	if err != nil {
		t.Fatal(err)
	}
	if s.Index != 1235 || len(s.Members) != 1 || s.Members[0].Addr != "192.0.2.1:2377" || s.Members[0].NodeID != s.NodeID {
		t.Errorf("%+v", s)
	}
	if !s.Store.Clusters[0].Equal(given.Clusters[0]) || !s.Store.Services[0].Equal(given.Services[0]) {
		t.Error("objects have changed")
	}
	roles := map[string]api.NodeRole{}
	for _, n := range s.Store.Nodes {
		if roles[n.ID] = n.Role; n.Spec.DesiredRole != n.Role {
			t.Errorf("%s shall be %v", n.ID, n.Spec.DesiredRole)
		}
	}
	if len(roles) != 3 || roles["manager"] != api.NodeRole_WORKER || roles[s.NodeID] != api.NodeRole_MANAGER {
		t.Errorf("%v", roles)
	}
	if given.Nodes[0].Role != api.NodeRole_MANAGER || len(given.Nodes) != 2 {
		t.Error("Write has changed what it got")
	}
	left, err := os.ReadDir(filepath.Dir(dir))
	if err != nil || len(left) != 1 {
		t.Errorf("there are also %v, %v", left, err)
	}
	if err := Write(dir, given, WriteOptions{Addr: "192.0.2.1"}); !errkind.Is(err, errkind.Exists) {
		t.Errorf("into a folder that is not empty: %v", err)
	}
}

func TestWriteFails(t *testing.T) {
	for _, c := range []struct {
		name, addr string
		change     func(*api.StoreSnapshot)
		want       string
	}{
		{"no address", "", func(*api.StoreSnapshot) {}, "addr"},
		{"any address", "0.0.0.0", func(*api.StoreSnapshot) {}, "addr"},
		{"no port", "192.0.2.1:x", func(*api.StoreSnapshot) {}, "addr"},
		{"a name", "host:2377", func(*api.StoreSnapshot) {}, "addr"},
		{"no cluster", "192.0.2.1", func(s *api.StoreSnapshot) { s.Clusters = nil }, "cluster object"},
		{"an external CA", "192.0.2.1", func(s *api.StoreSnapshot) { s.Clusters[0].RootCA.CAKey = nil }, "CA is missing"},
	} {
		s := swarm(t)
		c.change(s)
		dir := t.TempDir()
		if err := Write(filepath.Join(dir, "swarm"), s, WriteOptions{Addr: c.addr}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.name, err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%s: there is %v, %v", c.name, left, err)
		}
	}
}
