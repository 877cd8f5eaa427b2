package statedir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/host/durable"
	"holdfast/manager/state/raft/storage"
)

const vaultFormat = 1

// vaultFile is the content of the file with a manager's data keys.
type vaultFile struct {
	Format int `json:"format"`
	// Locked says that the keys are encrypted with the cluster's unlock key, which is not on this machine.
	Locked bool   `json:"locked"`
	Keys   []byte `json:"keys"`
	// Former has the same keys, encrypted with the unlock key before, until a person has got the present one.
	Former []byte `json:"former,omitempty"`
	// Peers are the addresses of the other managers, which can unlock this one.
	Peers []string `json:"peers,omitempty"`
}

// Vault holds the data keys, with which the log and the snapshots are encrypted, and their file. Its methods may be called
// from any goroutine.
type Vault struct {
	path   string
	opened chan struct{} // closed once the keys can be used

	mu      sync.Mutex
	file    vaultFile
	content []byte // file, encoded
	keys    *storage.Keys
	lock    Lock // of the file, as far as it is known
}

// Lock has the unlock keys of a vault. Each of them opens it, and without Key it is open.
type Lock struct{ Key, Former []byte }

func (l Lock) equal(other Lock) bool {
	return bytes.Equal(l.Key, other.Key) && bytes.Equal(l.Former, other.Former)
}

// NewVault makes the data key of a new log.
func (d *Dir) NewVault() error {
	v := &Vault{path: d.file(keysFile), opened: make(chan struct{}), keys: storage.NewKeys(storage.NewKey())}
	close(v.opened)
	d.Vault = v
	return v.write(v.keys, Lock{}, nil)
}

// OpenVault reads the data keys of the log. If they are locked, Unlock must be called.
func (d *Dir) OpenVault() error {
	path := d.file(keysFile)
	v := &Vault{path: path, opened: make(chan struct{})}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return errMissing(path)
	}
	if err != nil {
		return fmt.Errorf("state directory: %w", err)
	}
	v.content, err = data, json.Unmarshal(data, &v.file)
	if err == nil && v.file.Format != vaultFormat {
		err = fmt.Errorf("it has format %d, and this version reads %d", v.file.Format, vaultFormat)
	}
	if err == nil && !v.file.Locked {
		err = v.open(nil)
	}
	if err != nil {
		return errkind.Field("--state-dir", "the keys in %s cannot be read: %v", path, err).
			WithHint("restore the file, or remove this member from the cluster and let it join again with an empty state directory")
	}
	d.Vault = v
	return nil
}

// Keys returns the data keys, or nil if there are none or they are locked.
func (v *Vault) Keys() *storage.Keys {
	if v == nil || v.Locked() {
		return nil
	}
	return v.keys
}

// Opened is closed once the keys can be used.
func (v *Vault) Opened() <-chan struct{} { return v.opened }

// open decodes the keys with an unlock key, which is nil if they are not locked.
func (v *Vault) open(key []byte) error {
	keys, err := storage.DecodeKeys(v.file.Keys, lockKey(key))
	if err != nil && len(v.file.Former) > 0 {
		keys, err = storage.DecodeKeys(v.file.Former, lockKey(key))
	}
	if err != nil {
		return err
	}
	v.keys, v.lock = keys, Lock{Key: key}
	close(v.opened)
	return nil
}

func lockKey(b []byte) *storage.Key {
	if len(b) != len(storage.Key{}) {
		return nil
	}
	key := storage.Key(b)
	return &key
}

// Locked reports whether the keys need an unlock key. A manager without a log has no vault.
func (v *Vault) Locked() bool {
	if v == nil {
		return false
	}
	select {
	case <-v.opened:
		return false
	default:
		return true
	}
}

// Unlock opens the keys with an unlock key.
func (v *Vault) Unlock(key []byte) error {
	if v != nil {
		v.mu.Lock()
		defer v.mu.Unlock()
	}
	if !v.Locked() {
		return errkind.New(errkind.Refused, "this manager is not locked")
	}
	if err := v.open(key); err != nil {
		return errkind.New(errkind.NotAllowed, "this is not the key that unlocks this manager").
			WithHint("print the current key on a running manager: ctl cluster unlock-key. " +
				"If this manager was down when the key was rotated, it needs the previous key")
	}
	return nil
}

// Peers returns the addresses of the managers that can unlock this one.
func (v *Vault) Peers() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.file.Peers)
}

// isLockedWith reports whether the file has this lock. After a start, only the key that has opened it is known.
func (v *Vault) isLockedWith(lock Lock) bool { return lock.equal(v.lock) && v.knowsLock() }

func (v *Vault) knowsLock() bool { return len(v.file.Former) == 0 || v.lock.Former != nil }

// Differs reports whether Seal would change something.
func (v *Vault) Differs(lock Lock, peers []string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return !v.isLockedWith(lock) || !slices.Equal(peers, v.file.Peers)
}

// Seal changes the lock, and records who can unlock this manager. With another lock there is a new data key, because the old one may have
// been read. It reports whether there is one.
func (v *Vault) Seal(lock Lock, peers []string) (renewed bool, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case !v.isLockedWith(lock):
		// Nothing may be encrypted with a key that is not on disk.
		data := storage.NewKey()
		if err := v.write(storage.NewKeys(append([]storage.Key{data}, v.keys.All()...)...), lock, peers); err != nil {
			return false, err
		}
		v.keys.Renew(data)
		return true, nil
	case !slices.Equal(peers, v.file.Peers):
		return false, v.write(v.keys, lock, peers)
	}
	return false, nil
}

// Prune removes the data keys that no file needs. Call it once the log is open.
func (v *Vault) Prune() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.knowsLock() || !v.keys.Forget() { // writing would shut out the key that is not known
		return nil
	}
	return v.write(v.keys, v.lock, v.file.Peers)
}

func (v *Vault) write(keys *storage.Keys, lock Lock, peers []string) error {
	for _, key := range [][]byte{lock.Key, lock.Former} {
		if key != nil && len(key) != ca.UnlockKeySize { // Encode would leave the data keys open
			return fmt.Errorf("state directory: the cluster's unlock key is %d bytes long, but must be %d; rotate it with: "+
				"ctl cluster unlock-key --rotate",
				len(key), ca.UnlockKeySize)
		}
	}
	f := vaultFile{Format: vaultFormat, Locked: lock.Key != nil, Keys: keys.Encode(lockKey(lock.Key)), Peers: peers}
	if lock.Former != nil {
		f.Former = keys.Encode(lockKey(lock.Former))
	}
	data, err := json.MarshalIndent(f, "", "  ")
	if err == nil {
		data = append(data, '\n')
		err = durable.WriteFile(v.path, data)
	}
	if err != nil {
		return fmt.Errorf("state directory: write the data keys: %w", err)
	}
	v.file, v.content, v.lock = f, data, lock
	return nil
}
