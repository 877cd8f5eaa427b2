package contract

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/ca"
)

// goDoor uses tables, wherever they can express a request.
type goDoor struct {
	c        *cluster
	client   *client.Client
	sessions map[string]*typed.Session
}

func openGo(c *cluster, b ca.Bundle) door {
	conn := must(client.New(client.Options{Endpoints: []string{c.config.Remote}, Certificate: b.Encode()}))
	c.t.Cleanup(func() { _ = conn.Close() })
	return goDoor{c, conn, map[string]*typed.Session{}}
}

// content is any value, with any status.
type content struct {
	json.RawMessage
	Status json.RawMessage `json:"-" holdfast:"status"`
}

func (d goDoor) table(kind string) *typed.Table[content] {
	return must(typed.Open[content](d.c.context(), d.client, kind))
}

func (i item) typed() typed.Item[content] {
	value := content{RawMessage: json.RawMessage(i.value)}
	if i.status != "" {
		value.Status = json.RawMessage(i.status)
	}
	return typed.Item[content]{
		Name: i.name, Value: value, TTL: i.ttl, Session: i.session, Owner: i.owner, Finalizers: i.finalizerList(), Labels: i.labels(),
	}
}

func (d goDoor) get(kind, name string) (item, error) {
	i, err := d.table(kind).Get(d.c.context(), name)
	return item{
		kind, name, string(i.Value.RawMessage), i.TTL, i.Session, i.Revision,
		i.Owner, strings.Join(i.Finalizers, ","), !i.DeletedAt.IsZero(), i.Labels["seat"], string(i.Value.Status),
	}, err
}

func (d goDoor) list(kind, prefix string) (names []string, _ error) {
	for i, err := range d.table(kind).List(d.c.context(), "", typed.Prefix(prefix)) {
		if err != nil {
			return nil, err
		}
		names = append(names, i.Name)
	}
	return names, nil
}

func (d goDoor) create(i item, g guard) error {
	ctx := client.WithRequestID(d.c.context(), g.key)
	if g.other != nil || g.unchanged != nil {
		return errorOf(d.client.Objects().Txn(ctx, g.request(creation(i.object("")))))
	}
	if g.session != "" {
		ctx = d.sessions[g.session].Fence(ctx)
	}

	err := d.table(i.kind).Create(ctx, i.typed())
	if errors.Is(err, typed.ErrLost) {
		return errkind.New(errkind.OutOfSequence, "%v", err)
	}
	return err
}

func (d goDoor) update(i item) error {
	table := d.table(i.kind)
	return typed.Atomically(d.c.context(), d.client, func(ctx context.Context) error {
		if must(table.Get(ctx, i.name)).Revision != i.version {
			return errkind.New(errkind.OutOfSequence, "the item has changed")
		}
		return table.Put(ctx, i.typed())
	})
}

func (d goDoor) remove(i item) error { return d.table(i.kind).Delete(d.c.context(), i.name) }

func (d goDoor) renew(i item) error { return d.table(i.kind).Renew(d.c.context(), i.name) }

func (d goDoor) watch(kind, prefix string, after uint64, n int) (changes []string, _ error) {
	verbs := map[typed.Action]string{typed.Created: "create", typed.Updated: "update", typed.Deleted: "remove"}
	for change, err := range d.table(kind).Prefixed(prefix).Follow(d.c.context(), "", typed.After(after)) {
		if err == nil && verbs[change.Action] == "" {
			continue
		}
		changes = append(changes, verbs[change.Action]+" "+change.Name)
		if err != nil || len(changes) == n {
			return changes, err
		}
	}
	return changes, nil
}

func (d goDoor) startSession(election string) (_ string, err error) {
	var s *typed.Session
	if election == "" {
		s, err = typed.NewSession(d.c.context(), d.client, time.Hour)
	} else { // Lead would wait for its turn
		s, err = d.table("leader").Hold(d.c.context(), item{name: election, value: "{}", ttl: time.Hour}.typed())
	}
	if err != nil {
		return "", err
	}

	d.sessions[s.ID()] = s
	return s.ID(), nil
}

func (d goDoor) endSession(id string) error { return d.sessions[id].Close() }

func (d goDoor) amend(i item) error {
	return d.table(i.kind).Update(d.c.context(), i.name, func(stored *typed.Item[content]) error {
		*stored = i.typed()
		return nil
	})
}

func (d goDoor) delete(i item) (bool, error) {
	if err := d.remove(i); err != nil {
		return false, err
	}
	_, err := d.table(i.kind).Get(client.ReadAt(d.c.context(), d.client.Revision()), i.name)
	return errkind.Is(err, errkind.NotFound), nil
}

func (d goDoor) transact(created, deleted []item) error {
	table := d.table("widget")
	return typed.Atomically(d.c.context(), d.client, func(ctx context.Context) (err error) {
		for _, i := range created {
			err = errors.Join(err, table.Create(ctx, i.typed()))
		}
		for _, i := range deleted {
			err = errors.Join(err, table.Delete(ctx, i.name))
		}
		return err
	})
}

func (d goDoor) where(selector string) (names []string, _ error) {
	items, _, err := d.table("widget").Snapshot(d.c.context(), selector)
	for _, i := range items {
		names = append(names, i.Name)
	}
	return names, err
}

func (d goDoor) setSchema(schema string, force bool) error {
	return errorOf(d.client.SetSchema(d.c.context(), "widget", &api.Schema{JSON: schema, Forced: force}))
}

func (d goDoor) put(i item) error { return d.table(i.kind).Put(d.c.context(), i.typed()) }

func (d goDoor) duplicate(from, to string) error {
	answer := must(d.table("widget").Get(d.c.context(), from))
	answer.Name = to
	return d.table("widget").Put(d.c.context(), answer)
}

func (d goDoor) index(unique bool) error {
	if unique {
		return d.table("widget").UniqueLabel(d.c.context(), "seat")
	}
	return d.table("widget").IndexLabel(d.c.context(), "seat")
}
