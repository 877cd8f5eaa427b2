package contract

import (
	"strings"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/jsonvalue"
)

const resources = holdfast.Kind_KIND_RESOURCE

// grpcDoor uses only the generated stubs. Its fences do not know of incarnations.
type grpcDoor struct {
	c       *cluster
	conn    *grpc.ClientConn
	objects holdfast.ObjectsClient
}

func openGRPC(c *cluster, b ca.Bundle) door {
	conn := must(grpc.NewClient("passthrough:///"+c.config.Remote, grpc.WithNoProxy(),
		grpc.WithTransportCredentials(credentials.NewTLS(tlsOf(b))), grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New()))))
	c.t.Cleanup(func() { _ = conn.Close() })
	return grpcDoor{c, conn, holdfast.NewObjectsClient(conn)}
}

func selectorOf(kind, prefix string) holdfast.Selector {
	s := holdfast.Selector{Where: ".kind=" + kind}
	if prefix != "" {
		s.NamePrefixes = []string{prefix}
	}
	return s
}

func (i item) object(id string) *holdfast.Object {
	r := &api.Resource{
		ID: id, Kind: i.kind, Annotations: api.Annotations{Name: i.name}, Payload: jsonvalue.Wrap([]byte(i.value)), SessionID: i.session,
		Owner: i.owner, Finalizers: i.finalizerList(),
	}
	r.Meta.Version.Index, r.Annotations.Labels = i.version, i.labels()
	if i.status != "" {
		r.Status = jsonvalue.Wrap([]byte(i.status))
	}
	if i.ttl != 0 {
		r.TTL = types.DurationProto(i.ttl)
	}
	return &holdfast.Object{Target: &holdfast.Object_Resource{Resource: r}}
}

func (g guard) request(o *holdfast.Operation) *holdfast.TxnRequest {
	r := &holdfast.TxnRequest{Operations: []*holdfast.Operation{o}}
	p := &holdfast.Precondition{Kind: resources}
	switch {
	case g.session != "":
		p.ID, p.Test = g.session, &holdfast.Precondition_Exists{Exists: true}
	case g.other != nil:
		p.ResourceKind, p.Name, p.Test = g.other.kind, g.other.name, &holdfast.Precondition_Version{Version: g.other.version}
	case g.unchanged != nil:
		list := &holdfast.Unchanged{Selector: selectorOf(g.unchanged.kind, g.unchanged.name), Since: g.unchanged.version}
		p.Test = &holdfast.Precondition_Unchanged{Unchanged: list}
	default:
		return r
	}

	r.Preconditions = []*holdfast.Precondition{p}
	return r
}

func creation(o *holdfast.Object) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Create{Create: o}}
}

func (d grpcDoor) commit(o *holdfast.Operation, g guard) error {
	return errorOf(d.send(g.request(o), g))
}

func (d grpcDoor) send(r *holdfast.TxnRequest, g guard) (*holdfast.TxnResponse, error) {
	ctx := metadata.AppendToOutgoingContext(d.c.context(), "holdfast-format", "7") // as the guide says, so that it can clear fields
	if g.key != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "holdfast-request-id", g.key)
	}
	reply, err := d.objects.Txn(ctx, r)
	return reply, errkind.FromStatus(err)
}

func (d grpcDoor) read(kind, name string) (*api.Resource, error) {
	found, err := d.objects.Get(d.c.context(), &holdfast.GetRequest{Kind: resources, ResourceKind: kind, Name: name})
	return found.GetObject().GetResource(), errkind.FromStatus(err)
}

func (d grpcDoor) get(kind, name string) (item, error) {
	r, err := d.read(kind, name)
	return item{
		kind, name, string(r.GetPayload().GetValue()), kinds.TTL(r), r.GetSessionID(), r.GetMeta().Version.Index,
		r.GetOwner(), strings.Join(r.GetFinalizers(), ","), kinds.IsDeleting(r),
		r.GetAnnotations().Labels["seat"], string(r.GetStatus().GetValue()),
	}, err
}

func (d grpcDoor) list(kind, prefix string) ([]string, error) {
	return d.names(selectorOf(kind, prefix))
}

func (d grpcDoor) where(selector string) ([]string, error) {
	return d.names(holdfast.Selector{Where: ".kind=widget," + selector})
}

func (d grpcDoor) names(s holdfast.Selector) (names []string, _ error) {
	page, err := d.objects.List(d.c.context(), &holdfast.ListRequest{Kind: resources, Selector: s, Sort: holdfast.Sort_SORT_NAME})
	for _, o := range page.GetObjects() {
		names = append(names, o.GetResource().Annotations.Name)
	}
	return names, errkind.FromStatus(err)
}

func (d grpcDoor) create(i item, g guard) error { return d.commit(creation(i.object("")), g) }

func (d grpcDoor) update(i item) error {
	stored := must(d.read(i.kind, i.name))
	update := &holdfast.Update{Object: i.object(stored.ID)}
	update.Object.GetResource().DeletedAt = stored.DeletedAt // an update sends back what it does not change
	return d.commit(&holdfast.Operation{Op: &holdfast.Operation_Update{Update: update}}, guard{})
}

func (d grpcDoor) remove(i item) error { return d.endSession(must(d.read(i.kind, i.name)).ID) }

func (d grpcDoor) renew(i item) error {
	r, err := d.read(i.kind, i.name)
	if err != nil {
		return err
	}
	unchanged := &holdfast.Precondition{Kind: resources, ID: r.ID, Test: &holdfast.Precondition_Version{Version: i.version}}
	request := &holdfast.RenewRequest{ID: r.ID, Preconditions: []*holdfast.Precondition{unchanged}}
	return errkind.FromStatus(errorOf(holdfast.NewExpiryClient(d.conn).Renew(d.c.context(), request)))
}

func (d grpcDoor) watch(kind, prefix string, after uint64, n int) (changes []string, _ error) {
	stream := must(holdfast.NewWatchClient(d.conn).Watch(d.c.context()))
	d.c.ok(stream.Send(&holdfast.WatchRequest{Request: &holdfast.WatchRequest_Create{Create: &holdfast.CreateWatcher{
		Kinds: []holdfast.Kind{resources}, Selector: selectorOf(kind, prefix), Start: &holdfast.CreateWatcher_After{After: after},
	}}}))

	for len(changes) < n {
		message, err := stream.Recv()
		if err != nil {
			return nil, errkind.FromStatus(err)
		}
		if end := message.GetCanceled(); end != nil {
			return nil, errkind.FromInfo(end.Reason, end.Message, end.Details)
		}

		for _, e := range message.GetEvents().GetEvents() {
			changes = append(changes, strings.ToLower(strings.TrimPrefix(e.Action.String(), "ACTION_"))+" "+e.Object.GetResource().Annotations.Name)
		}
	}
	return changes, nil
}

func (d grpcDoor) startSession(election string) (string, error) {
	session := id.New()
	i := item{kind: "session", name: scope.SessionPrefix(user) + session, value: "{}", ttl: time.Hour}
	if election != "" {
		i.kind, i.name = "leader", election
	}
	return session, d.commit(creation(i.object(session)), guard{})
}

func (d grpcDoor) endSession(id string) error { return d.commit(removal(id), guard{}) }

func removal(id string) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Remove{Remove: &holdfast.Remove{Kind: resources, ID: id}}}
}

func (d grpcDoor) amend(i item) error { return d.update(i) }

func (d grpcDoor) delete(i item) (bool, error) {
	r, err := d.read(i.kind, i.name)
	if err != nil {
		return false, err
	}
	reply, err := d.send(guard{}.request(removal(r.ID)), guard{})
	return err == nil && !kinds.IsDeleting(reply.Objects[0].GetResource()), err
}

func (d grpcDoor) transact(created, deleted []item) error {
	r := &holdfast.TxnRequest{}
	for _, i := range created {
		r.Operations = append(r.Operations, creation(i.object("")))
	}
	for _, i := range deleted {
		r.Operations = append(r.Operations, removal(must(d.read(i.kind, i.name)).ID))
	}
	return errorOf(d.send(r, guard{}))
}

func (d grpcDoor) setSchema(schema string, force bool) error {
	o := must(d.objects.Get(d.c.context(), &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: "widget"})).Object
	o.GetExtension().Schema = &api.Schema{JSON: schema, Forced: force}
	return d.commit(&holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: o}}}, guard{})
}

func (d grpcDoor) put(i item) error { return d.putResource(i.object("").GetResource()) }

func (d grpcDoor) putResource(r *api.Resource) error {
	return d.commit(&holdfast.Operation{Op: &holdfast.Operation_Put{Put: &holdfast.Put{Resource: r, KeepStatus: r.Status == nil}}}, guard{})
}

func (d grpcDoor) duplicate(from, to string) error {
	answer := must(d.read("widget", from))
	answer.Annotations.Name = to
	return d.putResource(answer)
}

func (d grpcDoor) index(unique bool) error {
	o := must(d.objects.Get(d.c.context(), &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: "widget"})).Object
	o.GetExtension().IndexedLabels = []api.IndexedLabel{{Key: "seat", Unique: unique}}
	return d.commit(&holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: o}}}, guard{})
}
