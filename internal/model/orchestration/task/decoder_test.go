package task_test

import (
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

func TestDecoderSharesOnlyEqualSpecs(t *testing.T) {
	var d task.Decoder
	var previous *api.Task
	got := &api.Task{NodeID: "left over"}
	for i := range 2000 {
		service := fmt.Sprint("s", i/2)
		want := &api.Task{
			ID: fmt.Sprint(i), ServiceID: service, Slot: uint64(i), ServiceAnnotations: api.Annotations{Name: service},
			Spec:   api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: service}}},
			Status: api.TaskStatus{Message: fmt.Sprint(i)}, Endpoint: &api.Endpoint{},
		}
		data, err := want.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		template, err := d.DecodeInto(got, data)
		if err != nil || !got.Equal(want) {
			t.Fatalf("got %v, %v; want %v", got, err, want)
		}
		if isSecond := i%2 == 1; (template == previous) != isSecond {
			t.Fatalf("task %d has the template of the task before it: %t", i, !isSecond)
		}
		previous = template
	}
	if _, err := d.DecodeInto(got, []byte{0x1a, 0x05}); err == nil {
		t.Error("a truncated task was decoded")
	}
}
