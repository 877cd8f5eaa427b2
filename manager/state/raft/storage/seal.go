package storage

import (
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"golang.org/x/crypto/chacha20poly1305"
)

const (
	nonceSize = chacha20poly1305.NonceSizeX
	tagSize   = chacha20poly1305.Overhead
	keySize   = chacha20poly1305.KeySize

	sealedKeySize = nonceSize + keySize + tagSize
)

// Key is a key for XChaCha20-Poly1305.
type Key [keySize]byte

// NewKey makes a key.
func NewKey() Key {
	var k Key
	rand.Read(k[:])
	return k
}

// Format implements fmt.Formatter. It hides the key.
func (Key) Format(s fmt.State, _ rune) { _, _ = io.WriteString(s, "REDACTED") }

// cipher returns the cipher that uses this key.
func (k Key) cipher() sealer {
	aead, err := chacha20poly1305.NewX(k[:])
	if err != nil {
		panic(err) // only for a key of another length
	}
	return sealer{aead}
}

// Keys are a member's data keys. Each file has a key of its own. The file's header contains it, encrypted with a data
// key. All methods may be called from any goroutine.
type Keys struct {
	mu   sync.Mutex
	all  []Key        // the first is for new files
	used map[Key]bool // keys that have opened a file
}

// NewKeys returns data keys, of which the first is for new files. There must be one at least.
func NewKeys(all ...Key) *Keys { return &Keys{all: all, used: map[Key]bool{}} }

// Renew makes a key for new files. The log begins a new segment with its next write. The older keys stay, for the files
// that exist.
func (k *Keys) Renew(key Key) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.all = append([]Key{key}, k.all...)
}

// All returns all keys, the newest first.
func (k *Keys) All() []Key {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.all)
}

// Forget removes the older keys that have not opened a file. Call it once the log is open, and none but the files that it
// needs are left. It reports whether it has removed any.
func (k *Keys) Forget() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := len(k.all)
	k.all = append(k.all[:1:1], slices.DeleteFunc(slices.Clone(k.all[1:]), func(key Key) bool { return !k.used[key] })...)
	return len(k.all) < before
}

// lockContext separates what Encode encrypts from everything else that the same key may encrypt.
const lockContext = "holdfast data keys"

// Encode returns all keys, encrypted with lock unless it is nil.
func (k *Keys) Encode(lock *Key) []byte {
	all := k.All()
	b := make([]byte, nonceSize, nonceSize+keySize*len(all)+tagSize)
	for _, key := range all {
		b = append(b, key[:]...)
	}
	if lock == nil {
		return b[nonceSize:]
	}
	b = append(b, make([]byte, tagSize)...)
	lock.cipher().seal(b, []byte(lockContext))
	return b
}

// DecodeKeys is the inverse of Encode.
func DecodeKeys(b []byte, lock *Key) (*Keys, error) {
	if lock != nil {
		var err error
		if b, err = lock.cipher().open(slices.Clone(b), []byte(lockContext)); err != nil {
			return nil, errors.New("it is locked with another key")
		}
	}
	if len(b) == 0 || len(b)%keySize != 0 {
		return nil, fmt.Errorf("invalid length of the data keys: %d bytes", len(b))
	}
	k := NewKeys()
	for key := range slices.Chunk(b, keySize) {
		k.all = append(k.all, Key(key))
	}
	return k, nil
}

// seal encrypts a file's key for the header of that file, which begins with these bytes. It returns the data key that it
// used, too.
func (k *Keys) seal(file Key, header []byte) (sealed []byte, with Key) {
	sealed, with = make([]byte, sealedKeySize), k.newest()
	copy(sealed[nonceSize:], file[:])
	with.cipher().seal(sealed, header)
	return sealed, with
}

func (k *Keys) newest() Key {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.all[0]
}

// open is the inverse of seal.
func (k *Keys) open(sealed, header []byte) (file, with Key, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, key := range k.all {
		if file, err := key.cipher().open(slices.Clone(sealed), header); err == nil {
			k.used[key] = true
			return Key(file), key, nil
		}
	}
	return Key{}, Key{}, errors.New("none of this member's data keys can decrypt it")
}

// sealer encrypts in place.
type sealer struct{ aead cipher.AEAD }

// seal encrypts b, which begins with room for a nonce and ends with room for a tag. To open it, the same context is
// needed.
func (s sealer) seal(b, context []byte) {
	nonce, text := b[:nonceSize], b[nonceSize:len(b)-tagSize]
	rand.Read(nonce)
	s.aead.Seal(text[:0], nonce, text, context)
}

// open decrypts what seal has encrypted. The result is a part of b.
func (s sealer) open(b, context []byte) ([]byte, error) {
	if len(b) < nonceSize+tagSize {
		return nil, errors.New("too short to be encrypted")
	}
	text, err := s.aead.Open(b[nonceSize:nonceSize], b[:nonceSize], b[nonceSize:], context)
	if err != nil {
		return nil, errors.New("authentication failed: the encrypted data was modified")
	}
	return text, nil
}
