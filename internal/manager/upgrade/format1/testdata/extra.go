// Command extra is built inside the source of cb51c7d. It creates the objects of the fixture that ctl could not.
//
//	extra SOCKET SERVICE-ID
package main

import (
	"context"
	"crypto/rand"
	"log"
	"os"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/manager/objects"
	"holdfast/release/driver"
	"holdfast/release/driver/object"
)

func main() {
	ctx := context.Background()
	c, err := client.New(client.Options{Endpoints: []string{os.Args[1]}})
	check(err)
	node := &api.Node{ID: "0000000000000000000worker", Spec: api.NodeSpec{Annotations: api.Annotations{Name: "worker"}}}
	task := &api.Task{
		ServiceID: os.Args[2], NodeID: node.ID, Slot: 1,
		DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
		Spec: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "nginx:3"}}},
	}
	_, err = c.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{
		{Op: &holdfast.Operation_Create{Create: objects.Wrap(node)}},
		{Op: &holdfast.Operation_Create{Create: objects.Wrap(task)}},
	}})
	check(err)
	planner := object.Planner{Clock: time.Now, Random: rand.Reader}
	records := object.New(object.Options{Name: "object/config", Store: object.NewClient(c), Planner: planner})
	_, err = records.Create(ctx, driver.Record{Body: []byte("a chart"), Head: driver.Head{
		Key:  driver.Key{Namespace: "default", Name: "chart", Revision: 1},
		Kind: "helm.sh/release.v1", Status: driver.StatusDeployed, Overlap: true,
	}})
	check(err)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
