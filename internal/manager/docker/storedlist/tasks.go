package storedlist

import (
	"bytes"

	"holdfast/api"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/manager/rules/downnodes"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/wire/protofield"
	"holdfast/manager/state/store"
)

// The numbers of some fields of a task, and of the container in its spec.
const (
	fieldSpec      = 3
	fieldNodeID    = 6
	fieldStatus    = 9
	fieldContainer = 1
)

// taskList shows the tasks of one list. There are too many tasks to remember anything between two lists.
type taskList struct {
	wholeList
	down     map[string]*api.Node
	isPublic func(encoded []byte) bool
	decoder  task.Decoder
	wordings dockerview.Wordings

	// Tasks that were written together have the same status. reworded is nil if Swarm has the same words for it.
	lastStatus, reworded []byte
	buffer               []byte
}

func (l *Lists) taskShower(tx store.ReadTx, w wholeList) (shower, error) {
	down, err := l.down.In(tx)
	return (&taskList{wholeList: w, down: down, isPublic: store.Tasks.Describe().Public}).show, err
}

func (l *taskList) show(e store.Encoded) ([]byte, error) {
	p := split(e.Data)
	isOrdinary := p.isContainer && p.status != nil && l.down[string(p.nodeID)] == nil && l.isPublic(e.Data)
	switch {
	case !isOrdinary:
		return l.showDecoded(l.decoder.DecodeStored(e.ID, e.Data))
	case !l.selects("container"):
		return nil, nil
	case !l.isEngine:
		return e.Data, nil
	}

	if err := l.reword(p.status); err != nil || l.reworded == nil {
		return e.Data, err
	}
	l.buffer = append(l.buffer[:0], p.beforeStatus...)
	l.buffer = appendField(l.buffer, fieldStatus, l.reworded)
	l.buffer = append(l.buffer, p.afterStatus...)
	return l.buffer, nil
}

func (l *taskList) showDecoded(t *api.Task) ([]byte, error) {
	if !l.selects(kinds.Runtime(&t.Spec)) {
		return nil, nil
	}

	t = downnodes.Show(query.Redact(t), l.down[t.NodeID])
	if l.isEngine {
		t = l.wordings.Task(t)
	}
	return t.Marshal()
}

// reword sets l.reworded for a status.
func (l *taskList) reword(stored []byte) (err error) {
	if l.lastStatus != nil && bytes.Equal(stored, l.lastStatus) {
		return nil
	}
	l.lastStatus, l.reworded = stored, nil

	var s api.TaskStatus
	if err := s.Unmarshal(stored); err != nil {
		return err
	}
	if message, reason := l.wordings.Of(&s); message != s.Message || reason != s.Err {
		s.Message, s.Err = message, reason
		l.reworded, err = s.Marshal()
	}
	return err
}

// parts are those of an encoded task.
type parts struct {
	isContainer                       bool
	nodeID                            []byte
	beforeStatus, status, afterStatus []byte
}

// split returns no parts if the task is malformed.
func split(data []byte) (p parts) {
	for at := 0; at < len(data); {
		number, _, content, size := protofield.First(data[at:])
		if size < 0 {
			return parts{}
		}

		switch number {
		case fieldSpec:
			container, _ := protofield.Last(content, fieldContainer)
			p.isContainer = container.Raw != nil
		case fieldNodeID:
			p.nodeID = content
		case fieldStatus:
			p.beforeStatus, p.status, p.afterStatus = data[:at], content, data[at+size:]
		}
		at += size
	}
	return p
}
