package task

import (
	"fmt"

	"holdfast/api"
	"holdfast/internal/wire/protofield"
)

// The fields that a task copies from its service.
const (
	fieldSpec               = 3
	fieldServiceAnnotations = 8
	fieldEndpoint           = 12
)

// maxTemplates limits what a Decoder keeps if few tasks have anything in common.
const maxTemplates = 256

// Decoder decodes many tasks. What they have copied from their service is decoded once, and shared between them, so it must not be changed.
// The zero value is ready to use, by one goroutine.
type Decoder struct {
	templates   map[string]*api.Task // by their encoding
	copied, own []byte
}

// DecodeStored returns a task from the store.
func (d *Decoder) DecodeStored(id string, data []byte) *api.Task {
	t := &api.Task{}
	if _, err := d.DecodeInto(t, data); err != nil { // impossible: the leader encoded it
		panic(fmt.Sprintf("decode task %s: %v", id, err))
	}
	return t
}

// DecodeInto overwrites t. It returns the task's template, which has only the shared fields. Tasks with the same template have the
// same spec.
func (d *Decoder) DecodeInto(t *api.Task, data []byte) (template *api.Task, err error) {
	d.copied, d.own = d.copied[:0], d.own[:0]
	for f, err := range protofield.All(data) {
		switch {
		case err != nil:
			return nil, err
		case f.Number == fieldSpec || f.Number == fieldServiceAnnotations || f.Number == fieldEndpoint:
			d.copied = append(d.copied, f.Raw...)
		default:
			d.own = append(d.own, f.Raw...)
		}
	}
	template = d.templates[string(d.copied)]
	if template == nil {
		template = &api.Task{}
		if err := template.Unmarshal(d.copied); err != nil {
			return nil, err
		}
		if d.templates == nil || len(d.templates) == maxTemplates {
			d.templates = map[string]*api.Task{}
		}
		d.templates[string(d.copied)] = template
	}
	*t = *template
	return template, t.Unmarshal(d.own)
}
