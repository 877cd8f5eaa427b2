package backup_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/model/kinds"
	"holdfast/manager/backup"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// filled returns a store with everything that a backup must keep: objects, history, replaced and removed versions, requests
// and a member.
func filled(t testing.TB) *store.MemoryStore {
	t.Helper()
	l := storetest.NewLoop(t, store.Options{})
	l.ChangePeer(t, state.AddVoter, holdfast.Peer{RaftID: 7, NodeID: "n", Addr: "127.0.0.1:1"})
	update := func(request string, change func(*store.Tx) error) {
		ctx := context.Background()
		if request != "" {
			ctx = state.WithRequest(ctx, state.Request{ID: request, Digest: []byte{1}, Caller: "jane"})
		}
		if _, err := l.Store.Update(ctx, change); err != nil {
			t.Fatal(err)
		}
	}
	create := func(objects ...state.Object) func(*store.Tx) error {
		return func(tx *store.Tx) error {
			for _, o := range objects {
				if _, err := store.TableOf(store.KindOf(o).Number).Create(tx, o); err != nil {
					return err
				}
			}
			return nil
		}
	}
	update("0.0000000000000000000000001", create(
		&api.Service{ID: "web", Spec: api.ServiceSpec{Annotations: api.Annotations{Name: "web"}}},
		&api.Config{ID: "old", Spec: api.ConfigSpec{Annotations: api.Annotations{Name: "old"}}}))
	update("", create(&api.Secret{ID: "key", Spec: api.SecretSpec{Annotations: api.Annotations{Name: "key"}, Data: []byte("s3cr3t")}}))
	update("", func(tx *store.Tx) error {
		web := store.Services.Get(tx, "web").Copy()
		web.Spec.Annotations.Labels = map[string]string{"a": "1"}
		_, err := store.Services.Update(tx, web)
		if err == nil {
			_, err = store.Configs.Delete(tx, "old")
		}
		return err
	})
	return l.Store
}

func header() holdfast.BackupHeader {
	return holdfast.BackupHeader{ClusterID: "test", At: &types.Timestamp{Seconds: 1_700_000_000}, Version: "v1"}
}

// plain returns a backup that is not encrypted.
func plain(t testing.TB, s *store.MemoryStore) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := backup.Write(&b, header(), s.Image()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func readAll(data []byte) (*backupfile.Contents, error) {
	r, err := backupfile.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	return r.ReadAll(nil)
}

// A store that loads a backup has everything that the first one had.
func TestStoreLoadsBackup(t *testing.T) {
	first := filled(t)
	path := filepath.Join(t.TempDir(), "b")
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	size, err := backup.Create(path, []age.Recipient{key.Recipient()}, func(w io.Writer) error {
		return backup.Write(w, header(), first.Image())
	})
	if err != nil {
		t.Fatal(err)
	}
	f, err := backupfile.Open(path, key)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if f.Header.Revision != first.Status().Revision || f.Header.ClusterID != "test" || f.Size != size {
		t.Errorf("header %v, size %d; want %d", f.Header, f.Size, size)
	}
	second := storetest.New(t)
	if err := second.Restore(f.Reader); err != nil {
		t.Fatal(err)
	}
	if diff := storetest.Save(t, first.Image()).Diff(storetest.Save(t, second.Image())); diff != "" {
		t.Error(diff)
	}
}

func TestContents(t *testing.T) {
	r, err := backupfile.NewReader(bytes.NewReader(plain(t, filled(t))))
	if err != nil {
		t.Fatal(err)
	}
	var secrets []string
	c, err := r.ReadAll(func(o kinds.Object) error {
		if s, ok := o.(*api.Secret); ok {
			secrets = append(secrets, string(s.Spec.Data))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintf("%v, %d revisions, %d versions, %d requests, %d members, %v",
		c.Objects, c.Revisions, c.Versions, c.Requests, c.Members, secrets)
	const want = "map[KIND_SERVICE:1 KIND_SECRET:1], 3 revisions, 2 versions, 1 requests, 1 members, [s3cr3t]"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// Whatever part of a backup is missing or changed, it is refused.
func TestDamage(t *testing.T) {
	whole := plain(t, filled(t))
	if _, err := readAll(whole); err != nil {
		t.Fatal(err)
	}
	for i := range whole {
		if _, err := readAll(whole[:i]); !errkind.Is(err, errkind.Invalid) || !strings.Contains(err.Error(), "the file is truncated") {
			t.Fatalf("cut after %d of %d bytes: %v", i, len(whole), err)
		}
		changed := bytes.Clone(whole)
		changed[i] ^= 1
		if _, err := readAll(changed); err == nil {
			t.Fatalf("byte %d of %d was changed, and the backup is accepted", i, len(whole))
		}
	}
	if _, err := readAll(append(whole, 0)); err == nil {
		t.Error("a backup with another byte at its end is accepted")
	}
}

// A file is complete, or not there: if it cannot be written, the older one stays.
func TestFileIsWhole(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "b")
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	to, first := []age.Recipient{key.Recipient()}, plain(t, filled(t))
	write := func(data []byte, fail error) error {
		_, err := backup.Create(path, to, func(w io.Writer) error {
			_, err := w.Write(data)
			return errors.Join(err, fail)
		})
		return err
	}
	broken := errors.New("connection lost")
	if err := write(first[:100], broken); !errors.Is(err, broken) {
		t.Errorf("got %v", err)
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("a failed backup left %v, %v", files, err)
	}
	if err := write(first, nil); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if write(first, broken) == nil {
		t.Error("no error")
	}
	if after, err := os.ReadFile(path); err != nil || !bytes.Equal(before, after) {
		t.Errorf("a failed backup has changed the older one: %v", err)
	}
	for _, size := range []int{0, 10, len(before) / 2, len(before) - 1} {
		if err := os.WriteFile(path, before[:size], 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := backupfile.Open(path, key)
		if err == nil {
			_, err = f.ReadAll(nil)
			err = errors.Join(err, f.Close())
		}
		if !errkind.Is(err, errkind.Invalid) {
			t.Errorf("cut after %d of %d bytes: %v", size, len(before), err)
		}
	}
	path = dir
	if err := write(first, nil); !errkind.Is(err, errkind.Exists) {
		t.Errorf("a backup in place of a folder: %v", err)
	}
}

// An error names what is missing to decrypt a backup.
func TestKeys(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	other, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	passphrase, err := age.NewScryptRecipient("correct horse")
	if err != nil {
		t.Fatal(err)
	}
	passphrase.SetWorkFactor(10)
	recipientsFile := file("recipients", "# jane\n"+key.Recipient().String()+"\n")
	recipients, err := backupfile.Recipients([]string{other.Recipient().String()}, []string{recipientsFile})
	if err != nil || len(recipients) != 2 {
		t.Fatalf("%v, %v", recipients, err)
	}
	data := plain(t, filled(t))
	for name, to := range map[string][]age.Recipient{"keys": recipients, "other": recipients[:1], "passphrase": {passphrase}} {
		if _, err := backup.Create(filepath.Join(dir, name), to, func(w io.Writer) error {
			_, err := w.Write(data)
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	identity := file("identity", key.String())
	for _, c := range []struct {
		file string
		keys backupfile.Keys
		want string // in the error, or "" for none
	}{
		{"keys", backupfile.Keys{IdentityFile: identity}, ""},
		{"other", backupfile.Keys{IdentityFile: identity}, "is encrypted for different keys"},
		{"keys", backupfile.Keys{}, "is encrypted for different keys"},
		{"passphrase", backupfile.Keys{PassphraseFile: file("good", "correct horse\n")}, ""},
		{"passphrase", backupfile.Keys{Ask: func() (string, error) { return "correct horse", nil }}, ""},
		{"passphrase", backupfile.Keys{PassphraseFile: file("bad", "battery")}, "is encrypted with a different passphrase"},
		{"passphrase", backupfile.Keys{PassphraseFile: file("empty", "\n")}, "empty is empty"},
		{"passphrase", backupfile.Keys{IdentityFile: identity}, "the backup's passphrase is required"},
		{"recipients", backupfile.Keys{IdentityFile: identity}, "is not a backup"},
		{"none", backupfile.Keys{IdentityFile: identity}, "no such file"},
	} {
		with, err := c.keys.Identities()
		if err != nil {
			t.Fatal(err)
		}
		f, err := backupfile.Open(filepath.Join(dir, c.file), with...)
		if err == nil {
			_, err = f.ReadAll(nil)
			err = errors.Join(err, f.Close())
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %+v: %v, want %q", c.file, c.keys, err, c.want)
		}
	}
}
