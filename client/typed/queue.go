package typed

import "sync"

// queue is a first-in, first-out queue that holds each value at most once. Adding never blocks. Only one goroutine may take values.
type queue[V comparable] struct {
	filled chan struct{} // receives after values were added

	mu     sync.Mutex
	values []V
	has    map[V]bool
}

func newQueue[V comparable]() *queue[V] {
	return &queue[V]{filled: make(chan struct{}, 1), has: map[V]bool{}}
}

func (q *queue[V]) add(v V) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.has[v] {
		return
	}
	q.values, q.has[v] = append(q.values, v), true
	select {
	case q.filled <- struct{}{}:
	default:
	}
}

// take removes the oldest value. ok is false if there is none.
func (q *queue[V]) take() (v V, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.values) == 0 {
		return v, false
	}
	v, q.values[0] = q.values[0], v
	q.values = q.values[1:]
	delete(q.has, v)
	return v, true
}
