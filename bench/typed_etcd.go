package main

import (
	"context"
	"encoding/json"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type etcdBank struct{ c *clientv3.Client }

func (c etcdClient) bank(context.Context) (bank, error) { return etcdBank{c.Client}, nil }

func (b etcdBank) open(ctx context.Context, name string) error { return b.openAll(ctx, []string{name}) }

func (b etcdBank) openAll(ctx context.Context, names []string) error {
	var absent []clientv3.Cmp
	var puts []clientv3.Op
	for _, name := range names {
		data, err := json.Marshal(account{Notes: filler})
		if err != nil {
			return err
		}
		absent = append(absent, clientv3.Compare(clientv3.CreateRevision(name), "=", 0))
		puts = append(puts, clientv3.OpPut(name, string(data)))
	}
	r, err := b.c.Txn(ctx).If(absent...).Then(puts...).Commit()
	if err == nil && !r.Succeeded {
		err = fmt.Errorf("%s exists", names[0])
	}
	return err
}

func (b etcdBank) put(ctx context.Context, name string, balance int) error {
	data, err := json.Marshal(account{Balance: balance, Notes: filler})
	if err == nil {
		_, err = b.c.Put(ctx, name, string(data))
	}
	return err
}

func (b etcdBank) get(ctx context.Context, name string) error {
	r, err := b.c.Get(ctx, name)
	if err != nil {
		return err
	}
	if len(r.Kvs) == 0 {
		return fmt.Errorf("%s does not exist", name)
	}
	return json.Unmarshal(r.Kvs[0].Value, &account{})
}

// keepOneVersion does nothing, since etcd can only compact the history of all keys.
func (etcdBank) keepOneVersion(context.Context) error { return nil }

func (b etcdBank) transfer(ctx context.Context, from, to string, prefetch bool) error {
	var prefetched []string
	if prefetch {
		prefetched = []string{from, to}
	}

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
	}, concurrency.WithAbortContext(ctx), concurrency.WithIsolation(concurrency.Serializable), concurrency.WithPrefetch(prefetched...))
	return err
}

func (b etcdBank) openIn(ctx context.Context, branch, name string) error {
	return b.open(ctx, branch+"/"+name)
}

// watchBranch always watches the prefix, since etcd has no labels.
func (b etcdBank) watchBranch(ctx context.Context, branch string, _ bool, seen func()) error {
	return etcdClient{b.c}.watch(ctx, branch+"/", 1, func(events int) {
		for range events {
			seen()
		}
	})
}
