package helm

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"helm.sh/helm/v4/pkg/release"
	v1 "helm.sh/helm/v4/pkg/release/v1"
	helmdriver "helm.sh/helm/v4/pkg/storage/driver"

	"holdfast/contrib/release/driver"
	"holdfast/errkind"
)

var _ helmdriver.Driver = (*Driver)(nil)

const (
	defaultTimeout = time.Minute
	// attempts is how often a change is tried if other changes of the release get in its way.
	attempts = 10
)

// Options configure a Driver. Only Driver is required.
type Options struct {
	// Driver stores the records. The caller closes it.
	Driver driver.Driver
	// Namespace is the namespace of all releases, whatever their own Namespace says, as in Helm. If it
	// is empty, List and Query search all namespaces, and the other methods fail.
	Namespace string
	// Context is used for all calls, since Helm passes none; nil means context.Background().
	Context context.Context
	// Timeout limits each call; 0 means a minute.
	Timeout time.Duration
	// Clock gives the times in labels; nil means time.Now.
	Clock func() time.Time
}

// Driver stores releases for Helm. Create one with New. Its methods may be called by many goroutines.
//
// It returns Helm's own errors ErrReleaseNotFound, ErrReleaseExists and ErrInvalidKey, as they are, and
// otherwise the *errkind.Error of Options.Driver. A backend that cannot be reached is never reported as
// a missing release.
type Driver struct {
	o      Options
	logger atomic.Pointer[slog.Logger]
}

// New returns a driver. It does not access the backend.
func New(o Options) *Driver {
	if o.Context == nil {
		o.Context = context.Background()
	}
	if o.Timeout == 0 {
		o.Timeout = defaultTimeout
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	d := &Driver{o: o}
	d.logger.Store(slog.Default())
	return d
}

// Name returns "Holdfast/" and the name of Options.Driver.
func (d *Driver) Name() string { return "Holdfast/" + d.o.Driver.Name() }

// SetLogger replaces the handler of log messages; nil discards them. Helm's storage logs through its
// driver's logger.
func (d *Driver) SetLogger(h slog.Handler) {
	if h == nil {
		h = slog.DiscardHandler
	}
	d.logger.Store(slog.New(h))
}

// Logger returns the logger.
func (d *Driver) Logger() *slog.Logger { return d.logger.Load() }

func (d *Driver) context() (context.Context, context.CancelFunc) {
	return context.WithTimeout(d.o.Context, d.o.Timeout)
}

// key parses a key of Helm's, "sh.helm.release.v1.NAME.vREVISION". The prefix stays a part of the name.
func (d *Driver) key(text string) (driver.Key, error) {
	name, revision, err := driver.ParseName(text)
	if err != nil {
		return driver.Key{}, d.replace(err, helmdriver.ErrInvalidKey)
	}
	if d.o.Namespace == "" {
		return driver.Key{}, errkind.Field("namespace", "is empty").On("release", text).
			WithHint("set Options.Namespace: without one, a driver can only list and query")
	}
	return driver.Key{Namespace: d.o.Namespace, Name: name, Revision: revision}, nil
}

// Create stores a release. It fails with ErrReleaseExists and ErrInvalidKey.
func (d *Driver) Create(text string, rel release.Releaser) error {
	record, err := d.record(text, rel)
	if err != nil {
		return err
	}
	record.Labels[labelCreatedAt] = seconds(d.o.Clock())
	ctx, cancel := d.context()
	defer cancel()
	_, err = d.o.Driver.Create(ctx, record)
	return d.helmError(err)
}

// Update replaces a release. Of several updates the last one wins, as in Helm. It fails with
// ErrReleaseNotFound and ErrInvalidKey.
func (d *Driver) Update(text string, rel release.Releaser) error {
	record, err := d.record(text, rel)
	if err != nil {
		return err
	}
	ctx, cancel := d.context()
	defer cancel()
	for range attempts {
		old, headErr := d.head(ctx, record.Key)
		if headErr != nil {
			return d.helmError(headErr)
		}
		if created, ok := old.Labels[labelCreatedAt]; ok {
			record.Labels[labelCreatedAt] = created
		}
		record.Labels[labelModifiedAt] = seconds(d.o.Clock())
		_, err = d.o.Driver.Update(ctx, old.Version, record)
		if !errkind.Is(err, errkind.OutOfSequence) {
			break
		}
	}
	return d.helmError(err)
}

// head returns the head with a key.
func (d *Driver) head(ctx context.Context, key driver.Key) (driver.Head, error) {
	q := driver.Query{Namespace: key.Namespace, Name: key.Name, Revision: key.Revision, Kind: Kind}
	for h, err := range d.o.Driver.Query(ctx, q) {
		if err != nil || h.Key == key {
			return h, err
		}
	}
	return driver.Head{}, driver.NotFound(key)
}

// Delete removes a release and returns it. It fails with ErrReleaseNotFound and ErrInvalidKey.
func (d *Driver) Delete(text string) (release.Releaser, error) {
	key, err := d.key(text)
	if err != nil {
		return nil, err
	}
	ctx, cancel := d.context()
	defer cancel()
	for range attempts {
		r, head, getErr := d.get(ctx, key)
		if getErr != nil {
			return nil, d.helmError(getErr)
		}
		if err = d.o.Driver.Delete(ctx, key, head.Version); err == nil {
			return r, nil
		}
		if !errkind.Is(err, errkind.OutOfSequence) {
			break
		}
	}
	return nil, d.helmError(err)
}

// Get returns a release, without the labels that Helm sets itself. It fails with ErrReleaseNotFound and
// ErrInvalidKey.
func (d *Driver) Get(text string) (release.Releaser, error) {
	key, err := d.key(text)
	if err != nil {
		return nil, err
	}
	ctx, cancel := d.context()
	defer cancel()
	r, _, err := d.get(ctx, key)
	if err != nil {
		return nil, d.helmError(err) // not r: a nil pointer in an interface is not nil
	}
	return r, nil
}

func (d *Driver) get(ctx context.Context, key driver.Key) (*v1.Release, driver.Head, error) {
	record, err := d.o.Driver.Get(ctx, key)
	if err != nil {
		return nil, driver.Head{}, err
	}
	if record.Kind != Kind {
		return nil, driver.Head{}, driver.NotFound(key)
	}
	r, err := decode(record.Body)
	if err != nil {
		return nil, driver.Head{}, driver.On(err, key)
	}
	r.Labels = custom(record.Labels)
	return r, record.Head, nil
}

// List returns the releases that pass the filter, with all their labels, ordered by namespace, name and
// revision. It reads every release, since the filter needs it. To list without reading bodies, use
// Query of Options.Driver.
func (d *Driver) List(filter func(release.Releaser) bool) ([]release.Releaser, error) {
	all, err := d.query(map[string]string{labelOwner: owner})
	if err != nil {
		return nil, err
	}
	var picked []release.Releaser
	for _, r := range all {
		if filter(r) {
			picked = append(picked, r)
		}
	}
	return picked, nil
}

// Query returns the releases that have all of the given labels, which may be Helm's own, ordered by
// namespace, name and revision. It fails with ErrReleaseNotFound if there are none.
func (d *Driver) Query(labels map[string]string) ([]release.Releaser, error) {
	all, err := d.query(labels)
	if err == nil && len(all) == 0 {
		err = helmdriver.ErrReleaseNotFound
	}
	return all, err
}

func (d *Driver) query(labels map[string]string) ([]release.Releaser, error) {
	ctx, cancel := d.context()
	defer cancel()
	var all []release.Releaser
	for h, err := range d.o.Driver.Query(ctx, driver.Query{Namespace: d.o.Namespace, Kind: Kind, Labels: labels}) {
		if err != nil {
			return nil, d.helmError(err)
		}
		r, read, err := d.get(ctx, h.Key)
		switch {
		case errkind.Is(err, errkind.NotFound):
			continue // it was removed in the meantime
		case err != nil:
			return nil, d.helmError(err)
		}
		r.Labels = read.Labels
		all = append(all, r)
	}
	return all, nil
}

// record returns the record of a release, without the labels for times.
func (d *Driver) record(text string, rel release.Releaser) (driver.Record, error) {
	key, err := d.key(text)
	if err != nil {
		return driver.Record{}, err
	}
	var r *v1.Release
	switch rel := rel.(type) {
	case *v1.Release:
		r = rel
	case v1.Release:
		r = &rel
	default:
		return driver.Record{}, errkind.Field("release", "has the unsupported type %T", rel).On("release", key.String())
	}
	if r == nil || r.Info == nil {
		return driver.Record{}, errkind.Field("release.info", "is empty").On("release", key.String())
	}
	body, err := encode(r)
	if err != nil {
		return driver.Record{}, fmt.Errorf("release %s: %w", key, err)
	}
	return driver.Record{Head: head(key, r), Body: body}, nil
}
