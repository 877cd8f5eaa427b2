package manager

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	gogo "github.com/gogo/protobuf/proto"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/state/store"
)

// record is a JSON object. The keys are in the fixtures' expected contents, so they must not be renamed.
type record = map[string]any

// storeDump describes a store at one revision, with the data of secrets.
type storeDump struct {
	t        *testing.T
	files    *descriptors.Files
	store    *store.MemoryStore
	revision uint64
}

func dumpStore(t *testing.T, s *store.MemoryStore, revision uint64) storeDump {
	t.Helper()
	files, err := descriptors.New()
	noError(t, err)
	return storeDump{t: t, files: files, store: s, revision: revision}
}

// all describes a store that has not changed since the revision.
func (d storeDump) all() record {
	status, applied := d.store.Status(), d.store.Applied()
	var members []any
	for _, peer := range applied.Peers {
		members = append(members, d.json(&peer))
	}
	return record{
		"revision": status.Revision, "floor": status.Floor, "hash": status.Hash, "requests": status.Requests,
		"followed": d.store.Followed(), "members": members, "timesLeft": d.timesLeft(),
		"objects": d.objects(), "versions": d.versions(), "history": d.history(), "releases": d.releases(),
	}
}

// timesLeft returns what the leader has recorded of the times to live, by the names of the resources.
func (d storeDump) timesLeft() map[string]time.Duration {
	root, byName := d.store.Root(), map[string]time.Duration{}
	resources, err := store.Resources.FindAll(root, store.All())
	noError(d.t, err)
	for _, r := range resources {
		if left, ok := store.TimeLeft(root, r.ID, r.Meta.SpecVersion.Index); ok {
			byName[r.Kind+"/"+r.Annotations.Name] = left
		}
	}
	return byName
}

// Read implements stackapi.Reader.
func (d storeDump) Read(context.Context) (store.ReadTx, error) { return d.store.At(d.revision) }

func (d storeDump) objects() map[string][]any {
	tx, err := d.store.At(d.revision)
	noError(d.t, err)
	byKind := map[string][]any{}
	for _, table := range store.Tables() {
		for o := range table.After(tx, "") {
			byKind[table.Noun()] = append(byKind[table.Noun()], d.json(o))
		}
	}
	return byKind
}

// versions returns the earlier specs of objects, also of removed ones.
func (d storeDump) versions() map[string][]record {
	log := d.store.Log()
	byObject := map[string][]record{}
	for _, table := range store.Tables() {
		for _, id := range log.ChangedSpecs(table, 0) {
			key := table.Noun() + " " + id
			for v := range log.Versions(table, id) {
				if v.Until == 0 || v.Until > d.revision {
					continue
				}
				version := record{"number": v.Number(), "until": v.Until, "object": d.json(v.Object)}
				if v.Removal != nil {
					version["removal"] = d.json(v.Removal)
				}
				byObject[key] = append(byObject[key], version)
			}
		}
	}
	return byObject
}

func (d storeDump) history() (all []record) {
	log := d.store.Log()
	for r := range log.Between(log.Floor(), d.revision) {
		var changes []record
		for _, c := range r.Changes {
			changes = append(changes, record{"kind": c.Kind.String(), "old": d.json(c.Old), "new": d.json(c.New)})
		}
		all = append(all, record{
			"revision": r.Revision, "at": r.At.UTC(), "request": r.Request.ID, "caller": r.Request.Caller, "message": r.Request.Message,
			"changes": changes,
		})
	}
	return all
}

// releases reads releases through the Stacks service, which unpacks what a release object holds.
func (d storeDump) releases() record {
	stacks := stackapi.New(stackapi.Config{Store: d.store, Reader: d, Files: d.files, Key: make([]byte, digestKey)})
	stored, err := store.Releases.FindAll(d.store.Root(), store.All())
	noError(d.t, err)
	all := record{}
	for _, r := range stored {
		stack := r.Annotations.Labels[store.StackLabel]
		release, err := stacks.GetRelease(d.t.Context(), &holdfast.GetReleaseRequest{Name: stack, Number: r.Number})
		noError(d.t, err)
		all[fmt.Sprint(stack, " ", r.Number)] = d.json(release)
	}
	return all
}

func (d storeDump) json(message any) json.RawMessage {
	if message == nil {
		return nil
	}
	data, err := descriptors.NewJSON(d.files).Marshal(message.(gogo.Message))
	noError(d.t, err)
	return data
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
