package gossip

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"log"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	callTimeout  = 5 * time.Second        // for one exchange with another member
	leaveTimeout = 500 * time.Millisecond // for telling the others that this member leaves
)

// member is this manager in the gossip of the engines.
type member struct {
	list  *memberlist.Memberlist
	guard *guard
	keys  *memberlist.Keyring
	relay *relay
	seeds chan []string // closed by close
}

// address is where a member listens, and how the others reach it.
type address struct {
	listen, reach net.IP
	port          int
}

// join begins to listen. keys are those of the engines, first the one that encrypts. It returns an error if the port is in use.
func join(at address, nodeID string, keys [][]byte, logger *slog.Logger) (*member, error) {
	ring, err := memberlist.NewKeyring(keys, keys[0])
	if err != nil {
		return nil, err
	}
	c := memberlist.DefaultLANConfig()
	// Engines have random names of 12 digits. A new name for each start spares the others to find out which of two is the older.
	c.Name = nodeID + "-" + rand.Text()[:6]
	c.Keyring, c.TCPTimeout = ring, callTimeout
	c.Logger = log.New(debugLog{logger}, "", 0)
	r := newRelay(c.Name, c.RetransmitMult)
	c.Delegate, c.Events = r, r
	network, err := newGuard(at.listen, at.port, c.Logger)
	if err != nil {
		return nil, err
	}
	port := network.GetAutoBindPort()
	c.Transport, c.BindPort, c.AdvertiseAddr, c.AdvertisePort = network, port, at.reach.String(), port
	list, err := memberlist.Create(c)
	if err != nil {
		return nil, errors.Join(err, network.Shutdown())
	}
	m := &member{list: list, guard: network, keys: ring, relay: r, seeds: make(chan []string, 1)}
	go m.call()
	return m, nil
}

// call makes the calls that can take long, until close.
func (m *member) call() {
	for {
		select {
		case seeds, more := <-m.seeds:
			if !more {
				return
			}
			m.list.Join(seeds) //nolint:errcheck // memberlist logs it, and meet tries again
		case a := <-m.relay.answers:
			m.list.SendReliable(&a.to, a.message) //nolint:errcheck // the engine asks again
		}
	}
}

// meet connects this member with those at other addresses, HOST or HOST:PORT, in the background. It does nothing if it is still busy
// with earlier ones.
func (m *member) meet(seeds []string) {
	if len(seeds) == 0 {
		return
	}
	select {
	case m.seeds <- seeds:
	default:
	}
}

// knows reports whether there is a living member at an IP address.
func (m *member) knows(ip net.IP) bool {
	return slices.ContainsFunc(m.list.Members(), func(n *memberlist.Node) bool { return n.Addr.Equal(ip) })
}

// address returns the HOST:PORT at which the others reach this member.
func (m *member) address() string {
	n := m.list.LocalNode()
	return net.JoinHostPort(n.Addr.String(), strconv.Itoa(int(n.Port)))
}

// use replaces the keys, without an interruption. The first one encrypts.
func (m *member) use(keys [][]byte) error {
	for _, key := range keys {
		if err := m.keys.AddKey(key); err != nil {
			return err
		}
	}
	for _, key := range slices.Backward(keys) {
		if err := m.keys.UseKey(key); err != nil {
			return err
		}
	}
	// The old keys are at the end now. Elsewhere, removing one would move the others while memberlist reads them.
	for all := m.keys.GetKeys(); len(all) > len(keys); all = all[:len(all)-1] {
		if err := m.keys.RemoveKey(all[len(all)-1]); err != nil {
			return err
		}
	}
	return nil
}

// close tells the others that this member leaves, and frees the port.
func (m *member) close() error {
	m.list.Leave(leaveTimeout) //nolint:errcheck // the others notice it anyway, a little later
	err := m.list.Shutdown()
	close(m.seeds)
	return err
}

// debugLog writes memberlist's messages to the log. What they warn of is normal in a cluster: machines come and go.
type debugLog struct{ logger *slog.Logger }

// Write implements io.Writer.
func (l debugLog) Write(line []byte) (int, error) {
	l.logger.Log(context.Background(), slog.LevelDebug, "gossip", "says", string(bytes.TrimSpace(line)))
	return len(line), nil
}
