package localvolumes

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

const (
	// maxAsked is how many nodes an operation asks at the same time.
	maxAsked = 16
	// maxCorrected is how many records one transaction corrects, and maxListed how many volumes one response has.
	maxCorrected = 256
	maxListed    = 2000
)

// list reports the volumes of some nodes.
func (o *operation) list(ctx context.Context, r *holdfast.ListLocalVolumes) error {
	tx, err := o.read(ctx)
	if err != nil {
		return err
	}
	nodes, err := nodesToList(tx, r.NodeIDs)
	if err != nil {
		return err
	}

	users := copies.NewUsers(tx)
	return o.onEach(ctx, nodes, func(ctx context.Context, n *api.SlotHome) error {
		return o.listNode(ctx, &listing{tx: tx, users: users, node: n})
	})
}

// onEach begins the call, and runs a function for several nodes at the same time. An error ends the call.
func (o *operation) onEach(ctx context.Context, nodes []*api.SlotHome, do func(context.Context, *api.SlotHome) error) error {
	if err := o.begin(); err != nil {
		return err
	}

	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxAsked)
	for _, n := range nodes {
		group.Go(func() error { return do(ctx, n) })
	}
	return group.Wait()
}

// nodesToList returns some nodes. The default is all engines, and the removed ones that are recorded to have current data.
func nodesToList(tx store.ReadTx, ids []string) ([]*api.SlotHome, error) {
	byID := map[string]*api.SlotHome{}
	for _, id := range ids {
		n, err := engineNode(tx, id)
		if err != nil {
			return nil, err
		}
		byID[id] = copies.PlaceOf(n)
	}

	if len(ids) == 0 {
		records, _ := store.LocalVolumes.FindAll(tx, store.All()) // that needs no index
		for _, v := range records {
			if !v.Earlier {
				byID[v.NodeID] = &api.SlotHome{NodeID: v.NodeID, Hostname: v.Hostname}
			}
		}
		nodes, _ := store.Nodes.FindAll(tx, store.All())
		for _, n := range nodes {
			if kinds.IsWorker(n) {
				byID[n.ID] = copies.PlaceOf(n)
			}
		}
	}
	return slices.Collect(maps.Values(byID)), nil
}

// listing compares the volumes of one node with its records.
type listing struct {
	tx    store.ReadTx
	users *copies.Users
	node  *api.SlotHome

	rows            []*holdfast.ListedVolume
	found, notFound []holdfast.NodeVolume // the records that are to be corrected
}

func (o *operation) listNode(ctx context.Context, l *listing) error {
	result := holdfast.NodeVolumes{NodeID: l.node.NodeID, Node: cmp.Or(l.node.Hostname, l.node.NodeID)}
	present, err := o.askVolumes(ctx, l)
	if err != nil {
		result.Error = err.Error()
	}
	l.compare(present, err == nil)

	if copies.AreRecorded(l.tx) {
		if err := o.correct(ctx, l); err != nil {
			return err
		}
	}

	for rows := l.rows; ; result.Error = "" {
		part := result
		part.Volumes, rows = rows[:min(len(rows), maxListed)], rows[min(len(rows), maxListed):]
		if err := o.report(&holdfast.VolumeResult{Node: &part}); err != nil || len(rows) == 0 {
			return err
		}
	}
}

// askVolumes returns the named local volumes of an engine.
func (o *operation) askVolumes(ctx context.Context, l *listing) ([]engineVolume, error) {
	if store.Nodes.Version(l.tx, l.node.NodeID) == 0 {
		return nil, errkind.New(errkind.NotFound, "was removed").On(store.Nodes.Noun(), cmp.Or(l.node.Hostname, l.node.NodeID))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h, err := o.reach(ctx, ctx, l.tx, l.node.NodeID)
	if err != nil {
		return nil, err
	}

	var answer struct{ Volumes []engineVolume }
	if o.request.GetList().Sizes {
		var used usage
		used, err = h.measure(ctx, "volume")
		answer.Volumes = used.VolumeUsage.Items
	} else {
		err = h.ask(ctx, http.MethodGet, "/volumes", nil, &answer)
	}

	isAnonymous := func(name string) bool { return len(name) == 64 && strings.Trim(name, "0123456789abcdef") == "" }
	return slices.DeleteFunc(answer.Volumes, func(v engineVolume) bool { return !v.isLocal() || isAnonymous(v.Name) }), err
}

// compare fills in the rows and the corrections. Without an answer of the engine, the records stand for its volumes.
func (l *listing) compare(present []engineVolume, isAnswered bool) {
	records := map[string]*api.LocalVolume{}
	for _, v := range copies.On(l.tx, l.node.NodeID) {
		records[v.Annotations.Name] = v
	}

	for _, v := range present {
		row := l.add(v.Name, records[v.Name])
		if v.UsageData != nil {
			row.Bytes = v.UsageData.Size
		}
		if records[v.Name] == nil && checkName(v.Name) == nil {
			l.found = append(l.found, holdfast.NodeVolume{NodeID: l.node.NodeID, Name: v.Name})
		}
		delete(records, v.Name)
	}

	for name, v := range records {
		switch {
		case !isAnswered:
			l.add(name, v)
		case copies.IsForgettable(v, l.users, l.tx.Revision()):
			l.notFound = append(l.notFound, holdfast.NodeVolume{NodeID: l.node.NodeID, Name: name})
		case !strings.Contains(name, "{{"): // the engine has it under the name that the template yields there
			l.add(name, v).State = holdfast.ListedVolume_MISSING
		}
	}
	slices.SortFunc(l.rows, func(a, b *holdfast.ListedVolume) int { return cmp.Compare(a.Name, b.Name) })
}

// add adds the row of a volume. record may be nil.
func (l *listing) add(name string, record *api.LocalVolume) *holdfast.ListedVolume {
	row := &holdfast.ListedVolume{Name: name, Users: l.users.Of(l.node.NodeID, name), Bytes: -1}
	if record.GetIncomplete() {
		row.State = holdfast.ListedVolume_INCOMPLETE
	} else if record.GetEarlier() {
		row.State = holdfast.ListedVolume_EARLIER
	}
	l.rows = append(l.rows, row)
	return row
}

func (o *operation) correct(ctx context.Context, l *listing) error {
	for step, volumes := range map[holdfast.CopiesChange_Step][]holdfast.NodeVolume{
		holdfast.CopiesChange_FOUND: l.found, holdfast.CopiesChange_NOT_FOUND: l.notFound,
	} {
		for part := range slices.Chunk(volumes, maxCorrected) {
			if _, err := o.hold.change(ctx, &holdfast.CopiesChange{Step: step, Volumes: part, AsOf: l.tx.Revision()}); err != nil {
				return err
			}
		}
	}
	return nil
}
