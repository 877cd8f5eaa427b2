package placement

import (
	"fmt"

	"holdfast/api"
	"holdfast/internal/protofield"
	"holdfast/manager/state/store"
)

// ServiceTasks returns all tasks of a service, complete. What they have copied from the service is decoded once, and shared: a decoded spec
// can take ten times the memory of an encoded one, which is all that the task limit counts.
func ServiceTasks(tx store.ReadTx, serviceID string) (tasks []*api.Task) {
	all, ok := store.Tasks.Encoded(tx, store.ByServiceID(serviceID), "")
	if !ok { // the view has some tasks only decoded
		tasks, err := store.Tasks.FindAll(tx, store.ByServiceID(serviceID))
		if err != nil { // impossible: tasks have that index
			panic(fmt.Sprintf("placement: %v", err))
		}
		return tasks
	}
	d := sharingDecoder{templates: map[string]*api.Task{}}
	for e := range all {
		t, err := d.decode(e.Data)
		if err != nil { // impossible: the leader encoded it
			panic(fmt.Sprintf("placement: decode task %s: %v", e.ID, err))
		}
		tasks = append(tasks, t)
	}
	return tasks
}

type sharingDecoder struct {
	templates   map[string]*api.Task // tasks with only the copied fields, by their encoding
	copied, own []byte
}

func (d *sharingDecoder) decode(data []byte) (*api.Task, error) {
	const taskServiceAnnotations = 8
	d.copied, d.own = d.copied[:0], d.own[:0]
	for f, err := range protofield.All(data) {
		switch {
		case err != nil:
			return nil, err
		case f.Number == taskSpec || f.Number == taskServiceAnnotations || f.Number == taskEndpoint:
			d.copied = append(d.copied, f.Raw...)
		default:
			d.own = append(d.own, f.Raw...)
		}
	}
	template := d.templates[string(d.copied)]
	if template == nil {
		template = &api.Task{}
		if err := template.Unmarshal(d.copied); err != nil {
			return nil, err
		}
		d.templates[string(d.copied)] = template
	}
	t := *template
	return &t, t.Unmarshal(d.own)
}
