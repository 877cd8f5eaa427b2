package dockerapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/model/convert"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// specKey precedes the spec in the JSON of a task. Before the spec, users control only strings, and labels have strings as
// values. So the first occurrence that a brace follows is the task's own.
const specKey = `"Spec":`

// taskShower converts the tasks of a list to the JSON of shownTask. The tasks of a service have the same spec, and often the same status,
// so it converts each of those only once.
type taskShower struct {
	adjust   func(*swarm.Task)
	decoder  task.Decoder
	specs    map[*api.Task][]byte // JSON, by the template of the tasks
	wordings dockerview.Wordings

	// These are reused for each task.
	stored api.Task
	shown  swarm.Task
	buffer bytes.Buffer
}

func newTaskShower(adjust func(*swarm.Task)) *taskShower {
	return &taskShower{adjust: adjust, specs: map[*api.Task][]byte{}}
}

func (s *taskShower) show(encoded []byte) (*listed, error) {
	t := &s.stored
	template, err := s.decoder.DecodeInto(t, encoded)
	if err != nil {
		return nil, err
	}
	t.Status.Message, t.Status.Err = s.wordings.Of(&t.Status)
	s.shown = convert.TaskWithoutSpec(t)
	s.adjust(&s.shown)
	s.buffer.Reset()
	if err := json.NewEncoder(&s.buffer).Encode(&s.shown); err != nil {
		return nil, err
	}
	whole, err := s.withSpec(bytes.TrimSpace(s.buffer.Bytes()), template)
	return &listed{json: whole, id: t.ID, runtime: kinds.Runtime(&t.Spec)}, err
}

// withSpec returns a copy of a task's JSON, in which the spec of a template replaces the empty one.
func (s *taskShower) withSpec(taskJSON []byte, template *api.Task) (_ []byte, err error) {
	if s.specs[template] == nil {
		if s.specs[template], err = json.Marshal(convert.TaskSpec(&template.Spec)); err != nil {
			return nil, err
		}
	}
	at := bytes.Index(taskJSON, []byte(specKey+"{"))
	if at < 0 {
		return nil, errors.New("the JSON of a task has no spec")
	}
	before, empty := taskJSON[:at+len(specKey)], taskJSON[at+len(specKey):]
	_, after, _ := bytes.Cut(empty, []byte("}")) // an empty spec contains no other object
	return slices.Concat(before, s.specs[template], after), nil
}
