package storage

import "io"

const (
	// zerosAhead is how many zeros are written after the end of the log at a time.
	zerosAhead = 256 << 10
	// largeBatch is the size from which a batch saves less through zeros than it costs to write them.
	largeBatch = 16 << 10
	pageSize   = 4 << 10
)

// writeZeros writes zeros after a small batch that has made the file longer. They are synced with that batch. The batches that replace them
// then change neither the length nor the blocks of the file, so their syncs need no commit of the file system's journal.
func (l *Log) writeZeros(batchSize int64) error {
	// One byte short of a page, so that a batch that was written into zeros is always followed by some.
	end := min(l.size+zerosAhead, l.limit)&^(pageSize-1) - 1
	if l.size <= l.zeroedTo || batchSize >= largeBatch || end <= l.size {
		return nil
	}
	// After one large write, the kernel would keep the zeros in large folios, and write a whole folio at each sync.
	page := make([]byte, pageSize)
	for at := l.size; at < end; {
		n, err := l.file.Write(page[:min(pageSize-at%pageSize, end-at)])
		if err != nil {
			return err
		}
		at += int64(n)
	}
	l.zeroedTo = end
	_, err := l.file.Seek(l.size, io.SeekStart)
	return err
}

// finishSegment makes the file of the newest segment end with its last batch, and makes that durable. Only the newest segment may have
// anything after that batch.
func (l *Log) finishSegment() error {
	hasZeros := l.zeroedTo > l.size
	l.zeroedTo = 0
	if hasZeros {
		if err := l.file.Truncate(l.size); err != nil {
			return err
		}
	}
	if !hasZeros && l.synced == l.size {
		return nil
	}
	return l.syncAll()
}
