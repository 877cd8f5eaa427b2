package gossip

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/auth/clusterkeys"
)

// encrypt encrypts a message as a member does, in a version of memberlist's format.
func encrypt(t *testing.T, key []byte, version byte, plain, header []byte) []byte {
	t.Helper()
	block, err := aes.NewCipher(key)
	if err != nil {
		t.Fatal(err)
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		t.Fatal(err)
	}
	nonce := make([]byte, gcm.NonceSize())
	rand.Read(nonce)
	return gcm.Seal(append([]byte{version}, nonce...), nonce, plain, header)
}

// Neither a stranger nor an engine, which has the keys, can stop a manager with a message that memberlist does not expect.
func TestHostileMessages(t *testing.T) {
	c := &api.Cluster{}
	if err := clusterkeys.RenewEngineKeys(c, time.Now()); err != nil {
		t.Fatal(err)
	}
	keys := clusterkeys.GossipKeys(c)
	m := newMember(t, "m", keys)
	badPadding := make([]byte, 16)
	badPadding[15] = 200
	for _, hostile := range []struct {
		name    string
		version byte
		plain   []byte
	}{{"nothing", 1, nil}, {"no padding", 0, nil}, {"too much padding", 0, badPadding}} {
		packet, err := net.Dial("udp", m.address())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := packet.Write(encrypt(t, keys[0], hostile.version, hostile.plain, nil)); err != nil {
			t.Errorf("%s: %v", hostile.name, err)
		}
		defer packet.Close()
		stream, err := net.Dial("tcp", m.address())
		if err != nil {
			t.Fatal(err)
		}
		header := binary.BigEndian.AppendUint32([]byte{10}, uint32(len(encrypt(t, keys[0], hostile.version, hostile.plain, nil))))
		if _, err := stream.Write(append(header, encrypt(t, keys[0], hostile.version, hostile.plain, header)...)); err != nil {
			t.Errorf("%s: %v", hostile.name, err)
		}
		if _, err := io.Copy(io.Discard, stream); err != nil {
			t.Logf("%s: %v", hostile.name, err)
		}
		defer stream.Close()
	}
	var idle []net.Conn
	for range maxPerAddress + 1 {
		conn, err := net.Dial("tcp", m.address())
		if err != nil {
			t.Fatal(err)
		}
		idle = append(idle, conn)
	}
	if _, err := idle[maxPerAddress].Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("one connection too many: %v", err)
	}
	for _, conn := range idle {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	}
	eventually(t, "the connections to be closed", func() bool {
		m.guard.mu.Lock()
		defer m.guard.mu.Unlock()
		return m.guard.open == 0
	})
	if _, err := newMember(t, "engine", keys).list.Join([]string{m.address()}); err != nil {
		t.Errorf("an engine after that: %v", err)
	}
}
