package raft

import (
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// workQueue passes work to a goroutine, in order. Adding to it never blocks; raft limits how much is in it.
type workQueue[T any] struct {
	mu   sync.Mutex
	work []T
	wake chan struct{}
}

func newWorkQueue[T any]() *workQueue[T] { return &workQueue[T]{wake: make(chan struct{}, 1)} }

func (q *workQueue[T]) put(w T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.work = append(q.work, w)
	q.signal()
}

func (q *workQueue[T]) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take returns everything in the queue, or nil.
func (q *workQueue[T]) take() []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	w := q.work
	q.work = nil
	return w
}

// takeSome returns up to n items.
func (q *workQueue[T]) takeSome(n int) []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	n = min(n, len(q.work))
	w := q.work[:n:n]
	q.work = q.work[n:]
	return w
}

func (q *workQueue[T]) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.work)
}

// Limits of the inbox. raft sends dropped messages again.
const (
	maxInbox      = 4096
	maxInboxBytes = 128 << 20 // at least twice what any leader has in flight
)

// inbox is a workQueue with a limit, since peers fill it.
type inbox struct {
	*workQueue[*pb.Message]
	bytes int
}

func newInbox() inbox { return inbox{workQueue: newWorkQueue[*pb.Message]()} }

// put adds messages while there is room, and returns how many it dropped. An empty inbox accepts a message of
// any size.
func (q *inbox) put(messages []*pb.Message) (dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, m := range messages {
		size := proto.Size(m)
		if len(q.work) == 0 {
			q.bytes = 0
		} else if len(q.work) >= maxInbox || q.bytes+size > maxInboxBytes {
			dropped++
			continue
		}
		q.bytes += size
		q.work = append(q.work, m)
	}
	q.signal()
	return dropped
}
