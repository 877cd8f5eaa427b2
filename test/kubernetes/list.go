package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
)

// maxPage is the most resources that one call requests.
const maxPage = 1000

// listing is the state of one call of GetList.
type listing struct {
	store     *Store
	predicate storage.SelectionPredicate

	items     []runtime.Object
	corrupt   corruptObjects
	revision  uint64
	lastKey   string
	remaining int64 // number of resources after lastKey, whether they match or not
}

// GetList implements storage.Interface. After an error, the list has the items that were read before it.
func (s *Store) GetList(ctx context.Context, key string, opts storage.ListOptions, out runtime.Object) error {
	key, err := storage.PrepareKey(s.prefix, key, opts.Recursive)
	if err != nil {
		return err
	}
	exact, startKey, err := storage.ValidateListOptions(key, s.versioner, opts)
	if err != nil {
		return err
	}
	oldest, err := s.parseVersion(opts.ResourceVersion)
	if err != nil {
		return err
	}
	l := &listing{store: s, predicate: opts.Predicate}
	err = l.fill(ctx, s.pages(ctx, s.selector(key, opts.Recursive), startKey, uint64(exact), opts.Predicate.Limit), oldest)
	if err := meta.SetList(out, l.items); err != nil {
		return err
	}
	if len(l.corrupt) > 0 {
		return l.corrupt.report(s.config.Kind, err)
	}
	if err != nil {
		return listError(err, key, startKey)
	}
	count := opts.Predicate.Limit + l.remaining
	token, remaining, err := storage.PrepareContinueToken(l.lastKey, key, int64(l.revision), count, l.remaining > 0, opts)
	if err != nil {
		return err
	}
	return s.versioner.UpdateList(out, l.revision, token, remaining)
}

// fill reads pages until the list is full, or until there are no more. Their revision must be at least oldest.
func (l *listing) fill(ctx context.Context, pages iter.Seq2[*holdfast.ListResponse, error], oldest uint64) error {
	for page, err := range pages {
		if err != nil {
			return err
		}
		if page.Revision < oldest {
			return storage.NewTooLargeResourceVersionError(oldest, page.Revision, 0)
		}
		l.revision, l.remaining = page.Revision, int64(len(page.Objects))+int64(page.Remaining)
		for _, o := range page.Objects {
			if err := l.add(ctx, o.GetResource()); err != nil {
				return err
			}
			if limit := l.predicate.Limit; limit > 0 && int64(len(l.items)) == limit {
				return nil
			}
		}
	}
	return nil
}

// add adds the object of a resource to the list, if it matches.
func (l *listing) add(ctx context.Context, r *api.Resource) (err error) {
	if l.lastKey, err = keyOf(r); err != nil {
		return err
	}
	l.remaining--
	obj, err := l.store.matching(ctx, r, versionOf(r), l.predicate)
	if l.store.config.ReportCorrupt && isCorrupt(err) {
		return l.corrupt.add(l.lastKey, err)
	}
	if obj != nil {
		l.items = append(l.items, obj)
	}
	return err
}

// pages yields the selected resources from startKey on, in the order of their keys. All pages show the given revision or, if that is 0,
// the current one. The first page has at most size resources, unless that is 0. A caller that goes on is filtering, so the pages grow.
func (s *Store) pages(
	ctx context.Context, selector holdfast.Selector, startKey string, revision uint64, size int64,
) iter.Seq2[*holdfast.ListResponse, error] {
	if size <= 0 || size > maxPage {
		size = maxPage
	}
	return func(yield func(*holdfast.ListResponse, error) bool) {
		request := &holdfast.ListRequest{
			Kind: resources, Selector: selector, Sort: holdfast.Sort_SORT_NAME, StartName: nameOf(startKey), Limit: uint32(size),
		}
		for at := revision; ; {
			page, err := s.page(ctx, request, at)
			if !yield(page, err) || err != nil || page.Remaining == 0 {
				return
			}
			// The token of the reply cannot be used, because it is valid only with the same limit.
			request.StartName = page.Objects[len(page.Objects)-1].GetResource().Annotations.Name + nameOf("\x00")
			request.Limit, at = min(2*request.Limit, maxPage), page.Revision
		}
	}
}

// page reads one page at a revision, or at the current one if that is 0.
func (s *Store) page(ctx context.Context, request *holdfast.ListRequest, revision uint64) (*holdfast.ListResponse, error) {
	if revision != 0 {
		ctx = client.ReadAt(ctx, revision)
	}
	page, err := s.client.Objects().List(ctx, request)
	switch {
	case err != nil:
		return nil, err
	case revision != 0 && page.Revision != revision:
		return nil, fmt.Errorf("a list at revision %d shows revision %d", revision, page.Revision)
	case len(page.Objects) == 0 && page.Remaining != 0:
		return nil, errors.New("a page is empty, although objects remain")
	}
	return page, nil
}
