package raft

import (
	"context"
	"errors"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state/raft/storage"
)

const (
	pieceBytes = 4 << 20
	// maxPieces lets three followers catch up at once. Each needs one piece, and the next one is being read for it.
	maxPieces = 6
	// pieceTicks is the time for which a piece stays in memory after its last use.
	pieceTicks = 20
)

// piece is a range of released entries that a follower needs. These entries are applied, so they never change.
type piece struct {
	lo, hi  uint64
	entries []*pb.Entry // nil until they have been read
	idle    int         // ticks since they were read or used
}

// releasedEntries returns the first of the entries from lo up to hi, as far as they have been read from the files. It orders what is
// missing, and the piece after that. The caller holds the lock.
func (l *entryLog) releasedEntries(lo, hi uint64) []*pb.Entry {
	p := l.pieceWith(lo)
	if p == nil || p.entries == nil {
		return nil
	}
	if p.hi <= l.released {
		l.pieceWith(p.hi)
	}
	return slices.Clone(p.entries[lo-p.lo : min(hi, p.hi)-p.lo])
}

// pieceWith returns the piece that contains a released entry, and orders it if necessary. It returns nil if there is no room.
func (l *entryLog) pieceWith(index uint64) *piece {
	if i := slices.IndexFunc(l.pieces, func(p *piece) bool { return p.lo <= index && index < p.hi }); i >= 0 {
		p := l.pieces[i]
		l.pieces, p.idle = append(slices.Delete(l.pieces, i, i+1), p), 0
		return p
	}
	if len(l.pieces) == maxPieces {
		if l.pieces[0].entries == nil { // the disk is slow, and more orders would not help
			return nil
		}
		l.pieces = slices.Delete(l.pieces, 0, 1)
	}
	p := &piece{lo: index, hi: l.endWithin(index, l.released+1, pieceBytes)}
	l.pieces = append(l.pieces, p)
	l.unread.put(p)
	return p
}

// dropIdlePieces advances the age of the pieces by one tick, and frees those that no follower has needed for a while.
func (l *entryLog) dropIdlePieces() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pieces = slices.DeleteFunc(l.pieces, func(p *piece) bool {
		if p.entries != nil {
			p.idle++
		}
		return p.idle > pieceTicks
	})
}

// readAhead reads the ordered pieces until ctx ends.
func (l *entryLog) readAhead(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.unread.wake:
			l.readPieces()
		}
	}
}

// readPieces reads the pieces that are ordered now.
func (l *entryLog) readPieces() {
	for _, p := range l.unread.take() {
		entries, err := l.read(p.lo, p.hi)
		l.finishPiece(p, entries, err)
		if err != nil && !errors.Is(err, storage.ErrCompacted) {
			l.failed(err)
		}
	}
}

// finishPiece stores the result of reading a piece.
func (l *entryLog) finishPiece(p *piece, entries []*pb.Entry, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err == nil:
		p.entries = entries
		return
	case errors.Is(err, storage.ErrCompacted): // later entries of the piece may still exist
		l.lost = max(l.lost, p.lo)
	default:
		l.lost = max(l.lost, p.hi-1)
	}
	l.pieces = slices.DeleteFunc(l.pieces, func(other *piece) bool { return other == p })
}
