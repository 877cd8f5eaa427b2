package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path"
	"sync"

	"holdfast/internal/manager/engines/relay/tunnel"
	"holdfast/internal/manager/engines/relay/volumecall"
	"holdfast/internal/manager/engines/relay/volumetar"
)

// maxError bounds the text of an error, which may quote a path of any length.
const maxError = 2000

// volumes serves the requests for the volumes that are mounted in a directory.
type volumes struct {
	dir string
	// busy lets one request run at a time. A volume is cleared after a failure, and the unpacking must have ended by then.
	busy sync.Mutex
}

// serve reports no errors of the connection: the manager sees that it ends without a result.
func (v *volumes) serve(conn tunnel.Conn) {
	in := volumecall.NewReader(conn)
	request, err := volumecall.Read[volumecall.Request](in)
	if err != nil {
		return
	}

	result, err := v.perform(request, in, conn)
	if err != nil {
		result.Error, result.IsBadArchive = fmt.Sprintf("%.*s", maxError, err), errors.As(err, new(volumetar.ArchiveError))
	}
	if volumecall.Write(conn, result) == nil {
		io.Copy(io.Discard, in) //nolint:errcheck,gosec // unread data would reset the connection, and discard the result
	}
}

func (v *volumes) perform(request volumecall.Request, in *bufio.Reader, out io.Writer) (volumecall.Result, error) {
	v.busy.Lock()
	defer v.busy.Unlock()

	switch dir := path.Join(v.dir, volumecall.DirOf(request.Volume)); request.Action {
	case volumecall.Measure:
		u, err := volumetar.Measure(dir)
		return volumecall.Result{Files: u.Files, Bytes: u.Bytes, IsEmpty: u.IsEmpty, FreeBytes: u.FreeBytes, FreeFiles: u.FreeFiles}, err
	case volumecall.Pack:
		frames := volumecall.FrameWriter{To: out}
		s, err := volumetar.Pack(frames, dir, request.Live)
		return resultOf(s), errors.Join(err, frames.Close())
	case volumecall.Unpack:
		s, err := volumetar.Unpack(in, dir)
		return resultOf(s), err
	case volumecall.Clear:
		return volumecall.Result{}, volumetar.Clear(dir)
	}
	return volumecall.Result{}, fmt.Errorf("the action %q is not known", request.Action)
}

func resultOf(s volumetar.Summary) volumecall.Result {
	return volumecall.Result{Files: s.Files, Bytes: s.Bytes, Checksum: s.Checksum}
}
