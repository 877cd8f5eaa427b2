package configs

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"holdfast/client"
	"holdfast/contrib/release/driver"
	"holdfast/errkind"
)

const (
	// attempts is how often a change is tried if other changes of the record get in its way.
	attempts = 10
	// cleanupTime limits how long a failed upload may take to remove its chunks.
	cleanupTime = 10 * time.Second

	name = "configs"
	noun = "release" // the word for a record in errors of package driver
)

// Driver stores records as configs of a cluster. Create one with New.
type Driver struct {
	store store
	clock func() time.Time
}

// New returns a driver for the client's cluster. It does not connect. The caller closes the client.
func New(c *client.Client) *Driver { return &Driver{store: cluster{c}, clock: time.Now} }

// Name returns "configs".
func (d *Driver) Name() string { return name }

// Create implements driver.Driver.
func (d *Driver) Create(ctx context.Context, r driver.Record) (driver.Head, error) {
	var err error
	for range attempts {
		if err := driver.Ended(ctx); err != nil {
			return driver.Head{}, driver.On(err, r.Key)
		}
		p, planErr := planCreate(r, d.clock())
		if planErr != nil {
			return driver.Head{}, planErr
		}
		if len(p.stages) > 0 { // do not upload a large body if the key is taken
			if err := d.free(ctx, r.Key); err != nil {
				return driver.Head{}, err
			}
		}
		var h driver.Head
		if h, err = d.do(ctx, p); err == nil {
			return h, nil
		}
		if !errkind.Is(err, errkind.Exists) && !errkind.Is(err, errkind.NotFound) {
			return driver.Head{}, wrap(err, r.Key)
		}
		if err := d.free(ctx, r.Key); err != nil {
			return driver.Head{}, err
		}
	}
	return driver.Head{}, gaveUp(err, r.Key)
}

// free fails if there is a record with the key.
func (d *Driver) free(ctx context.Context, key driver.Key) error {
	_, err := d.store.Get(ctx, headName(key))
	switch {
	case err == nil:
		return driver.Exists(key)
	case errkind.Is(err, errkind.NotFound):
		return nil
	}
	return wrap(err, key)
}

// Update implements driver.Driver.
func (d *Driver) Update(ctx context.Context, version uint64, r driver.Record) (driver.Head, error) {
	if err := driver.CheckUpdate(version, r); err != nil {
		return driver.Head{}, err
	}
	var h driver.Head
	err := d.change(ctx, r.Key, func(c config, missing []string) error {
		p, err := planUpdate(c, version, r, missing, d.clock())
		if err != nil {
			return err
		}
		h, err = d.do(ctx, p)
		return err
	})
	return h, err
}

// Delete implements driver.Driver.
func (d *Driver) Delete(ctx context.Context, key driver.Key, version uint64) error {
	if err := key.Check(); err != nil {
		return err
	}
	return d.change(ctx, key, func(c config, missing []string) error {
		if version != 0 && version != c.Version {
			return driver.Changed(key, version, c.Version)
		}
		p, err := planDelete(c, missing)
		if err != nil {
			return err
		}
		_, err = d.do(ctx, p)
		return err
	})
}

// change calls try with the config of a record's head, and again if another change got in its way. If
// chunks of the record are missing, try also gets their IDs, so that the record can be repaired.
func (d *Driver) change(ctx context.Context, key driver.Key, try func(c config, missing []string) error) error {
	var err error
	var missing []string
	for range attempts {
		c, headErr := d.head(ctx, key)
		if headErr != nil {
			return headErr
		}
		if errkind.Is(err, errkind.NotFound) {
			var findErr error
			missing, findErr = d.missing(ctx, c)
			if findErr != nil {
				return wrap(findErr, key)
			}
		}
		if err = try(c, missing); err == nil {
			return nil
		}
		if e, ok := errors.AsType[*errkind.Error](err); ok && e.Object == noun {
			return err // it is about the record, so trying again does not help
		}
		if k := errkind.Of(err); k != errkind.OutOfSequence && k != errkind.NotFound {
			return wrap(err, key)
		}
	}
	return gaveUp(err, key)
}

// head returns the config of a head.
func (d *Driver) head(ctx context.Context, key driver.Key) (config, error) {
	if err := driver.Ended(ctx); err != nil {
		return config{}, driver.On(err, key)
	}
	c, err := d.store.Get(ctx, headName(key))
	if errkind.Is(err, errkind.NotFound) {
		return config{}, driver.NotFound(key)
	}
	return c, wrap(err, key)
}

// missing returns the IDs of a record's chunks that do not exist.
func (d *Driver) missing(ctx context.Context, c config) ([]string, error) {
	h, err := decodeHead(c)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, op := range h.chunkRemovals() {
		found, err := d.store.Get(ctx, op.Name)
		switch {
		case errkind.Is(err, errkind.NotFound), err == nil && found.ID != op.ID:
			ids = append(ids, op.ID)
		case err != nil:
			return nil, err
		}
	}
	return ids, nil
}

// do carries out a plan and returns the new head. If the plan certainly failed, do removes what it
// staged.
func (d *Driver) do(ctx context.Context, p plan) (driver.Head, error) {
	for i, ops := range p.stages {
		if _, err := d.store.Write(ctx, ops); err != nil {
			return driver.Head{}, d.unstage(ctx, p.stages[:i], notBegun(err))
		}
	}
	written, err := d.store.Write(ctx, p.last)
	if err != nil {
		return driver.Head{}, d.unstage(ctx, p.stages, err)
	}
	h := p.head
	h.Version = written[0].Version
	return h, nil
}

// notBegun returns the error for a stage that failed. Its outcome may be unknown, but the record was
// certainly not changed.
func notBegun(err error) error {
	if !errkind.Is(err, errkind.UnknownOutcome) {
		return err
	}
	return &errkind.Error{
		Kind: errkind.NoLeader, Hint: "try again", Err: err,
		Msg: "the release was not changed, but a part of the new body may have been stored: " + err.Error(),
	}
}

// unstage removes the stages of a plan that failed, and returns the cause of the failure. If the
// outcome is unknown, the stages are left to Sweep.
func (d *Driver) unstage(ctx context.Context, stages [][]operation, cause error) error {
	if len(stages) == 0 || errkind.Is(cause, errkind.UnknownOutcome) {
		return cause
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
	defer cancel()
	for _, ops := range stages { // the first has the stage config, without which the rest is useless
		removals := make([]operation, len(ops))
		for i, op := range ops {
			removals[i] = operation{remove, config{ID: op.ID, Name: op.Name}}
		}
		if _, err := d.store.Write(ctx, removals); err != nil {
			if errkind.Is(err, errkind.NotFound) { // a sweep was faster
				return cause
			}
			return errors.Join(cause, fmt.Errorf("parts of the new body remain until the next sweep: %w", err))
		}
	}
	return cause
}

// Get implements driver.Driver.
func (d *Driver) Get(ctx context.Context, key driver.Key) (driver.Record, error) {
	if err := key.Check(); err != nil {
		return driver.Record{}, err
	}
	var seen uint64
	for range attempts {
		c, err := d.head(ctx, key)
		if err != nil {
			return driver.Record{}, err
		}
		h, err := decodeHead(c)
		if err != nil {
			return driver.Record{}, wrap(err, key)
		}
		body, err := d.body(ctx, h)
		if errkind.Is(err, errkind.NotFound) {
			if h.Version == seen { // the body was not replaced in the meantime
				return driver.Record{}, driver.Corrupt(key, "body", "a chunk is missing: %v", err)
			}
			seen = h.Version
			continue
		}
		if err != nil {
			return driver.Record{}, wrap(err, key)
		}
		if err := h.CheckBody(body); err != nil {
			return driver.Record{}, err
		}
		return driver.Record{Head: h.Head, Body: body}, nil
	}
	return driver.Record{}, driver.Changed(key, seen, 0)
}

// body reads the chunks of a body.
func (d *Driver) body(ctx context.Context, h head) ([]byte, error) {
	body := make([]byte, 0, h.Size)
	for i := range h.chunks {
		c, err := d.store.Get(ctx, chunkName(h.upload, i))
		if err != nil {
			return nil, err
		}
		body = append(body, c.Data...)
	}
	return body, nil
}

// Query implements driver.Driver. If a head is corrupt, the error follows all other heads.
func (d *Driver) Query(ctx context.Context, q driver.Query) iter.Seq2[driver.Head, error] {
	return func(yield func(driver.Head, error) bool) {
		heads, err := d.find(ctx, q)
		for _, h := range heads {
			if !yield(h, nil) {
				return
			}
		}
		if err != nil {
			yield(driver.Head{}, err)
		}
	}
}

func (d *Driver) find(ctx context.Context, q driver.Query) ([]driver.Head, error) {
	if err := driver.Ended(ctx); err != nil {
		return nil, err
	}
	labels := map[string]string{}
	if q.Namespace != "" {
		labels[labelNamespace] = q.Namespace
	}
	if q.Name != "" {
		labels[labelName] = q.Name
	}
	var heads []driver.Head
	var corrupt error
	for c, err := range d.store.List(ctx, partHead, labels) {
		if err != nil {
			return nil, err
		}
		h, err := decodeHead(c)
		switch {
		case err != nil && corrupt == nil:
			corrupt = err
		case err == nil && q.Match(h.Head):
			heads = append(heads, h.Head)
		}
	}
	slices.SortFunc(heads, func(a, b driver.Head) int { return a.Key.Compare(b.Key) })
	return heads, corrupt
}

// gaveUp returns the error for a change that other changes prevented too often.
func gaveUp(err error, key driver.Key) error {
	return (&errkind.Error{
		Kind: errkind.OutOfSequence, Hint: "try again", Err: err,
		Msg: fmt.Sprintf("%s: gave up after %d attempts: %v", name, attempts, err),
	}).On(noun, key.String())
}

// wrap turns an error of the cluster into one of a record.
func wrap(err error, key driver.Key) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if err == nil || ok && e.Object == noun {
		return err
	}
	of := &errkind.Error{Kind: errkind.Of(err), Msg: name + ": " + err.Error(), Hint: errkind.Hint(err), Err: err}
	if ok {
		of.Field, of.Seen, of.Now = e.Field, e.Seen, e.Now
	}
	return of.On(noun, key.String())
}
