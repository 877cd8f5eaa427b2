package dockerapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/convert"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/protofield"
)

// maxConverters is the number of processors that one list may use.
const maxConverters = 4

// listing is a List call of SwarmKit's Control service, whose objects are decoded only if they are not in the cache.
type listing struct {
	method  string
	request func(limit uint32, token string) any
	form    string        // names what a shower does
	shower  func() shower // returns one for each goroutine
}

// shower converts an encoded object.
type shower func(encoded []byte) (*listed, error)

// received is an object of a listing.
type received struct {
	id      string
	encoded []byte  // nil once it is converted
	shown   *listed // nil until then
}

// list returns the objects of all pages. Converting them takes most of the time, so several processors share that work.
func (s *Server) list(ctx context.Context, q *request, l listing) ([]*listed, error) {
	const fewest = 16   // objects of any size fit into a reply
	const perPart = 500 // objects that one goroutine converts
	limit := uint32(5000)
	var converters errgroup.Group
	converters.SetLimit(min(runtime.GOMAXPROCS(0), maxConverters))
	page := func(ctx context.Context, token string) (p client.Page[*received], err error) {
		var reply codec.Raw
		for {
			err = s.client.Conn().Invoke(ctx, l.method, l.request(limit, token), &reply)
			if !errkind.Is(err, errkind.Limit) || limit <= fewest {
				break
			}
			limit /= 4
		}
		if err != nil {
			return p, err
		}
		p, err = splitPage(reply)
		for part := range slices.Chunk(p.Items, perPart) {
			converters.Go(func() error { return s.convert(part, l, q.version) })
		}
		return p, err
	}
	objects, err := client.Collect(client.Pages(ctx, func(r *received) string { return r.id }, page))
	if err = cmp.Or(err, converters.Wait()); err != nil {
		return nil, err
	}
	all := make([]*listed, len(objects))
	for i, o := range objects {
		all[i] = o.shown
	}
	return all, nil
}

// splitPage returns the objects in a reply, without decoding them.
func splitPage(reply []byte) (p client.Page[*received], _ error) {
	const objectsField, continueField, idField = 1, 1000, 1
	for f, err := range protofield.All(reply) {
		switch {
		case err != nil:
			return p, err
		case f.Is(continueField, protowire.BytesType):
			p.Continue = string(f.Bytes)
		case f.Is(objectsField, protowire.BytesType):
			id, _ := protofield.Last(f.Bytes, idField)
			p.Items = append(p.Items, &received{id: string(id.Bytes), encoded: f.Bytes})
		}
	}
	return p, nil
}

// convert finds objects in the cache, or converts them.
func (s *Server) convert(objects []*received, l listing, version convert.Version) (err error) {
	defer func() { // the HTTP server recovers only in its own goroutines
		if p := recover(); p != nil {
			err = fmt.Errorf("convert a %s: %v", l.form, p)
		}
	}()
	show := l.shower()
	for _, o := range objects {
		key := listedKey{l.form, version, sha256.Sum256(o.encoded)}
		o.shown = s.listed.get(key)
		if o.shown == nil {
			if o.shown, err = show(o.encoded); err != nil {
				return err
			}
			s.listed.put(key, o.shown)
		}
		o.encoded = nil // so that its page can be freed
	}
	return nil
}
