package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	hfclient "holdfast/client"
	"holdfast/client/typed"
)

// accounts is the number of accounts that transfers choose from, so conflicts are rare.
const accounts = 2000

// account is a type of a program's own, with about 400 bytes of JSON.
type account struct {
	Balance int
	Notes   string
}

// bank stores accounts as a Go program would: through the system's own Go client, with one connection.
type bank interface {
	// open adds an account, which must not exist.
	open(ctx context.Context, name string) error
	// transfer reads two accounts and writes both, in a serializable transaction with retries.
	transfer(ctx context.Context, from, to string) error
}

// banker is a client of a system that can store accounts.
type banker interface {
	bank(ctx context.Context) (bank, error)
}

// typed measures creates and transactions with a type of the program's own.
func (b *bench) typed(ctx context.Context) error {
	system, ok := b.clients[0].(banker)
	if !ok {
		return fmt.Errorf("%s cannot store accounts", b.name())
	}
	store, err := system.bank(ctx)
	if err != nil {
		return err
	}
	for _, n := range b.options.clients {
		if err := b.load(ctx, "typed create", n, 1, func(ctx context.Context, _ client) error { return store.open(ctx, b.fresh()) }); err != nil {
			return err
		}
	}
	name := func(i int) string { return fmt.Sprint("account-", i%accounts) }
	for i := range accounts {
		if err := store.open(ctx, name(i)); err != nil {
			return err
		}
	}
	for _, n := range []int{1, 64} {
		err := b.load(ctx, "typed transfer", n, 1, func(ctx context.Context, _ client) error {
			from := rand.N(accounts)
			return store.transfer(ctx, name(from), name(from+1+rand.N(accounts-1)))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

type holdfastBank struct {
	c     *hfclient.Client
	table *typed.Table[account]
}

func (c managerClient) bank(ctx context.Context) (bank, error) {
	table, err := typed.Open[account](ctx, c.shared, "account")
	return holdfastBank{c.shared, table}, err
}

func (b holdfastBank) open(ctx context.Context, name string) error {
	return b.table.Create(ctx, typed.Item[account]{Name: name, Value: account{Notes: filler}})
}

func (b holdfastBank) transfer(ctx context.Context, from, to string) error {
	return typed.Atomically(ctx, b.c, func(ctx context.Context) error {
		if err := b.table.Update(ctx, from, func(a *typed.Item[account]) error { a.Value.Balance--; return nil }); err != nil {
			return err
		}
		return b.table.Update(ctx, to, func(a *typed.Item[account]) error { a.Value.Balance++; return nil })
	})
}

type etcdBank struct{ c *clientv3.Client }

func (c etcdClient) bank(context.Context) (bank, error) { return etcdBank{c.Client}, nil }

func (b etcdBank) open(ctx context.Context, name string) error {
	data, err := json.Marshal(account{Notes: filler})
	if err != nil {
		return err
	}
	r, err := b.c.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(name), "=", 0)).Then(clientv3.OpPut(name, string(data))).Commit()
	if err == nil && !r.Succeeded {
		err = fmt.Errorf("%s exists", name)
	}
	return err
}

func (b etcdBank) transfer(ctx context.Context, from, to string) error {
	add := func(tx concurrency.STM, name string, amount int) error {
		var a account
		if err := json.Unmarshal([]byte(tx.Get(name)), &a); err != nil {
			return err
		}
		a.Balance += amount
		data, err := json.Marshal(a)
		tx.Put(name, string(data))
		return err
	}
	_, err := concurrency.NewSTM(b.c, func(tx concurrency.STM) error {
		if err := add(tx, from, -1); err != nil {
			return err
		}
		return add(tx, to, 1)
	}, concurrency.WithAbortContext(ctx), concurrency.WithIsolation(concurrency.Serializable))
	return err
}
