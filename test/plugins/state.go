package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"strings"
	"syscall"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// idPrefix makes a volume's ID differ from its name, so that a caller that confuses them fails.
const idPrefix = "id-"

// state is what the storage system knows.
type state struct {
	Nodes   map[string]bool
	Volumes map[string]*volume // by ID
}

type volume struct {
	Bytes       int64
	MultiNode   bool
	Password    string
	Attachments int                 // how many there have been
	Devices     map[string]string   // by the node to which the volume is attached
	Staged      map[string]string   // the staging path, by node
	Published   map[string][]string // the target paths, by node
}

func volumeName(id string) string { return strings.TrimPrefix(id, idPrefix) }

// data returns the directory with the files of a volume.
func (s shared) data(id string) string { return s.path("volumes", url.PathEscape(id)) }

func (s *state) volume(id string) (*volume, error) {
	if v := s.Volumes[id]; v != nil {
		return v, nil
	}
	return nil, status.Errorf(codes.NotFound, "no volume has the ID %s", id)
}

func (v *volume) checkPassword(secrets map[string]string) error {
	if v.Password != "" && secrets["password"] != v.Password {
		return status.Error(codes.Unauthenticated, "the password is missing or wrong")
	}
	return nil
}

// checkAttached fails unless the publish context is that of the node's current attachment.
func (v *volume) checkAttached(node string, publishContext map[string]string) error {
	switch device, attached := v.Devices[node]; {
	case !attached:
		return status.Error(codes.FailedPrecondition, "the volume is not attached to this node")
	case publishContext["device"] != device:
		return status.Error(codes.InvalidArgument, "the publish context is not that of the attachment")
	}
	return nil
}

// update changes the state under a lock that excludes all other instances. It saves nothing if change fails.
func (s shared) update(change func(*state) error) error {
	lock, err := os.OpenFile(s.path("lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	now := state{Nodes: map[string]bool{}, Volumes: map[string]*volume{}}
	text, err := os.ReadFile(s.path("state.json"))
	if err == nil {
		err = json.Unmarshal(text, &now)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := change(&now); err != nil {
		return err
	}
	if text, err = json.Marshal(now); err != nil {
		return err
	}
	// Tests kill engines, and a rename leaves no half-written file.
	if err := os.WriteFile(s.path("state.new"), text, 0o600); err != nil {
		return err
	}
	return os.Rename(s.path("state.new"), s.path("state.json"))
}
