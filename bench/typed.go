package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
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
	// openAll adds many accounts in one transaction.
	openAll(ctx context.Context, names []string) error
	// put replaces an account, whatever it contains.
	put(ctx context.Context, name string, balance int) error
	// get reads and decodes an account. It is linearizable.
	get(ctx context.Context, name string) error
	// keepOneVersion limits the history of each account, if the system can.
	keepOneVersion(ctx context.Context) error
	// transfer reads two accounts and writes both, in a serializable transaction with retries. With prefetch, one call reads both.
	transfer(ctx context.Context, from, to string, prefetch bool) error

	// openIn adds an account to a branch, which is both a prefix of its name and a label.
	openIn(ctx context.Context, branch, name string) error
	// watchBranch calls seen for each change in a branch, until ctx ends. It returns once it watches.
	watchBranch(ctx context.Context, branch string, byLabel bool, seen func()) error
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

// typedPuts replaces accounts without reading them.
func (b *bench) typedPuts(ctx context.Context, clients int) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	return b.load(ctx, "typed put", clients, 1, b.put)
}

func (b *bench) put(ctx context.Context, _ client) error {
	return b.bank.put(ctx, accountName(rand.N(accounts)), int(b.created.Add(1)))
}

// typedGets reads accounts from many goroutines of one program.
func (b *bench) typedGets(ctx context.Context) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	const clients = 64
	return b.load(ctx, "typed get", clients, 1, func(ctx context.Context, _ client) error {
		return b.bank.get(ctx, accountName(rand.N(accounts)))
	})
}

// resourceTransactions creates accounts in transactions.
func (b *bench) resourceTransactions(ctx context.Context) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	return b.load(ctx, "transaction of resources", transactionClients, perTxn, func(ctx context.Context, _ client) error {
		names := make([]string, perTxn)
		for i := range names {
			names[i] = b.fresh()
		}
		return b.bank.openAll(ctx, names)
	})
}

// transfers measures transactions with a type of the program's own.
func (b *bench) transfers(ctx context.Context, clients int) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	return b.load(ctx, "typed transfer", clients, 1, b.transfer)
}

// transfersWithGetMany measures transfers that read both accounts in one call.
func (b *bench) transfersWithGetMany(ctx context.Context, clients int) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	return b.load(ctx, "transfer with GetMany", clients, 1, func(ctx context.Context, _ client) error {
		from, to := twoAccounts()
		return b.bank.transfer(ctx, from, to, true)
	})
}

func (b *bench) transfer(ctx context.Context, _ client) error {
	from, to := twoAccounts()
	return b.bank.transfer(ctx, from, to, false)
}

// twoAccounts returns the names of two different accounts, at random.
func twoAccounts() (from, to string) {
	i := rand.N(accounts)
	return accountName(i), accountName(i + 1 + rand.N(accounts-1))
}

// longTransfers goes on for long enough that the accounts collect versions.
func (b *bench) longTransfers(ctx context.Context) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	return b.transferLong(ctx, "long transfer")
}

// transfersWithOneVersion is longTransfers for a kind that keeps little of its history.
func (b *bench) transfersWithOneVersion(ctx context.Context) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	if err := b.bank.keepOneVersion(ctx); err != nil {
		return err
	}
	return b.transferLong(ctx, "long transfer, one version")
}

func (b *bench) transferLong(ctx context.Context, work string) error {
	const clients, turns = 64, 30
	usual := b.time
	defer func() { b.time = usual }()
	b.time *= turns
	return b.load(ctx, work, clients, 1, b.transfer)
}

func (b *bench) besidePrefixes(ctx context.Context) error {
	return b.besideWatchers(ctx, "beside prefix watchers", false)
}

func (b *bench) besideLabels(ctx context.Context) error {
	return b.besideWatchers(ctx, "beside label watchers", true)
}

// besideWatchers measures one writer while many watchers each wait for a branch of their own. Each write concerns one of them.
func (b *bench) besideWatchers(ctx context.Context, work string, byLabel bool) error {
	if err := b.openBank(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	branch := func(i int) string { return fmt.Sprintf("branch-%04d", i) }

	var missing atomic.Int64 // events
	for i := range watchers {
		if err := b.bank.watchBranch(ctx, branch(i), byLabel, func() { missing.Add(-1) }); err != nil {
			return err
		}
	}
	err := b.load(ctx, work, 1, 1, func(ctx context.Context, _ client) error {
		missing.Add(1)
		return b.bank.openIn(ctx, branch(rand.N(watchers)), b.fresh())
	})
	if err != nil {
		return err
	}

	return wait(ctx, "the events", &output{}, func(context.Context) error {
		if n := missing.Load(); n != 0 {
			return fmt.Errorf("%d are missing", n)
		}
		return nil
	})
}
