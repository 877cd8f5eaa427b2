package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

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

// openBank creates the accounts, unless that is done.
func (b *bench) openBank(ctx context.Context) (err error) {
	if b.bank != nil {
		return nil
	}
	system, ok := b.clients[0].(banker)
	if !ok {
		return fmt.Errorf("%s cannot store accounts", b.name())
	}
	if b.bank, err = system.bank(ctx); err != nil {
		return err
	}
	var opened atomic.Int64
	return b.repeat(ctx, accounts, 64, func(ctx context.Context, _ client) error { return b.bank.open(ctx, accountName(int(opened.Add(1)))) })
}

func accountName(i int) string { return fmt.Sprint("account-", i%accounts) }

// typedCreates measures creates with a type of the program's own.
func (b *bench) typedCreates(ctx context.Context, clients int) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	return b.load(ctx, "typed create", clients, 1, func(ctx context.Context, _ client) error { return b.bank.open(ctx, b.fresh()) })
}

// transfers measures transactions with a type of the program's own.
func (b *bench) transfers(ctx context.Context, clients int) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	return b.load(ctx, "typed transfer", clients, 1, func(ctx context.Context, _ client) error {
		from := rand.N(accounts)
		return b.bank.transfer(ctx, accountName(from), accountName(from+1+rand.N(accounts-1)))
	})
}

type holdfastBank struct {
	c     *hfclient.Client
	table *typed.Table[account]
}

func (c managerClient) bank(ctx context.Context) (bank, error) {
	table, err := typed.Open[account](ctx, c.own, "account")
	return holdfastBank{c.own, table}, err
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
