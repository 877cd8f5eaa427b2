package backup

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager/state"
)

// maxPart is the size of one message.
const maxPart = 256 << 10

// Sender implements GetBackup of the Cluster service. Any manager can send a backup. Writes go on meanwhile; what they replace
// stays in memory until the backup is sent.
type Sender struct {
	Store     interface{ Image() state.Image }
	ClusterID string
	Version   string // of this manager
	Clock     func() time.Time
	// Wait blocks until the store is as fresh as the caller asked for.
	Wait func(ctx context.Context) error
	// Check returns why the backup cannot serve its purpose. It is sent all the same, since it has the history. Check may be nil.
	Check func() error
}

// GetBackup implements holdfast.ClusterServer.
func (s *Sender) GetBackup(_ *holdfast.GetBackupRequest, stream grpc.ServerStreamingServer[holdfast.BackupPart]) error {
	fresh, err := wire.ParseFreshness(wire.Incoming(stream.Context(), wire.Read))
	if err != nil {
		return err
	}
	if fresh.Mode == wire.At {
		return errkind.Field(wire.Read, "cannot back up a past revision: a backup always contains the current revision and its history")
	}
	if err := s.Wait(stream.Context()); err != nil {
		return err
	}
	if s.Check != nil {
		if problem := s.Check(); problem != nil {
			if err := stream.SetHeader(metadata.Pairs(wire.BackupProblem, problem.Error())); err != nil {
				return err
			}
		}
	}
	return s.Save(parts{stream})
}

// Save writes a backup of the store's present state.
func (s *Sender) Save(to io.Writer) error {
	at, err := types.TimestampProto(s.Clock())
	if err != nil {
		return err
	}
	return Write(to, holdfast.BackupHeader{ClusterID: s.ClusterID, At: at, Version: s.Version}, s.Store.Image())
}

// parts sends what is written to it.
type parts struct {
	stream grpc.ServerStreamingServer[holdfast.BackupPart]
}

// Write implements io.Writer.
func (s parts) Write(p []byte) (n int, err error) {
	for part := range slices.Chunk(p, maxPart) {
		if err := s.stream.Send(&holdfast.BackupPart{Data: slices.Clone(part)}); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}
