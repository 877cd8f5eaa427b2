package main

import (
	"context"
	"encoding/json"

	"holdfast/api"
	hf "holdfast/api/holdfast"
	hfclient "holdfast/client"
	"holdfast/client/typed"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

const accountKind = "account"

type holdfastBank struct {
	c     *hfclient.Client
	table *typed.Table[account]
}

func (c managerClient) bank(ctx context.Context) (bank, error) {
	table, err := typed.Open[account](ctx, c.own, accountKind)
	return holdfastBank{c.own, table}, err
}

func (b holdfastBank) open(ctx context.Context, name string) error {
	return b.table.Create(ctx, typed.Item[account]{Name: name, Value: account{Notes: filler}})
}

func (b holdfastBank) transfer(ctx context.Context, from, to string, prefetch bool) error {
	return typed.Atomically(ctx, b.c, func(ctx context.Context) error {
		if prefetch {
			if _, err := b.table.GetMany(ctx, from, to); err != nil {
				return err
			}
		}
		if err := b.table.Update(ctx, from, func(a *typed.Item[account]) error { a.Value.Balance--; return nil }); err != nil {
			return err
		}
		return b.table.Update(ctx, to, func(a *typed.Item[account]) error { a.Value.Balance++; return nil })
	})
}

// openAll calls Objects.Txn, because a transaction of tables would first look up each name.
func (b holdfastBank) openAll(ctx context.Context, names []string) error {
	request := &hf.TxnRequest{KeysOnly: true}
	for _, name := range names {
		data, err := json.Marshal(account{Notes: filler})
		if err != nil {
			return err
		}
		o := &hf.Object{}
		o.SetValue(&api.Resource{Kind: accountKind, Annotations: api.Annotations{Name: name}, Payload: jsonvalue.Wrap(data)})
		request.Operations = append(request.Operations, &hf.Operation{Op: &hf.Operation_Create{Create: o}})
	}
	_, err := b.c.Objects().Txn(ctx, request)
	return err
}

func (b holdfastBank) put(ctx context.Context, name string, balance int) error {
	return b.table.Put(ctx, typed.Item[account]{Name: name, Value: account{Balance: balance, Notes: filler}})
}

func (b holdfastBank) get(ctx context.Context, name string) error {
	_, err := b.table.Get(ctx, name)
	return err
}

func (b holdfastBank) keepOneVersion(ctx context.Context) error {
	return b.table.SetMaxVersions(ctx, 1)
}

func (b holdfastBank) openIn(ctx context.Context, branch, name string) error {
	labels := map[string]string{"branch": branch}
	return b.table.Create(ctx, typed.Item[account]{Name: branch + "/" + name, Labels: labels, Value: account{Notes: filler}})
}

func (b holdfastBank) watchBranch(ctx context.Context, branch string, byLabel bool, seen func()) error {
	selector := hf.Selector{Where: kinds.OfResourceKind(accountKind, ""), NamePrefixes: []string{branch + "/"}}
	if byLabel {
		selector = hf.Selector{Where: kinds.OfResourceKind(accountKind, "branch="+branch)}
	}

	began := make(chan error, 2) // once for the start, and once for the end
	go func() {
		for e, err := range b.c.Watch(ctx, hfclient.WatchOptions{Kinds: []hf.Kind{hf.Kind_KIND_RESOURCE}, Selector: selector}) {
			if e.Type == hfclient.Changed {
				seen()
			} else {
				began <- err
			}
		}
	}()
	return <-began
}
