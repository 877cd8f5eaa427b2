package httpapi

import (
	"cmp"
	"fmt"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/wire/jsonvalue"
)

// decodeTransaction decodes the body of a transaction.
func decodeTransaction(body []byte) (*transaction, error) {
	const levels = 3 // the body, its writes, and one write
	if err := jsonvalue.CheckEnclosing("body", body, levels); err != nil {
		return nil, err
	}
	o, err := decodeObject(body, "preconditions", "writes")
	if err != nil {
		return nil, err
	}
	t := &transaction{isBatch: true}
	if t.preconditions, err = decodeEach(o, "preconditions", decodePrecondition); err != nil {
		return nil, err
	}
	if t.writes, err = decodeEach(o, "writes", decodeWrite); err != nil {
		return nil, err
	}
	if len(t.writes) == 0 {
		return nil, errcode.Empty.At("writes")
	}
	seen := map[string]bool{}
	for i, w := range t.writes {
		if seen[w.key()] {
			return nil, errkind.Field(t.path(i), "%.400s is written twice", w.target).WithHint("combine the writes")
		}
		seen[w.key()] = true
	}
	return t, nil
}

func decodeEach[T any](o object, field string, decode func([]byte) (T, error)) ([]T, error) {
	elements, err := o.elements(field)
	if err != nil {
		return nil, err
	}
	all := make([]T, len(elements))
	for i, data := range elements {
		if all[i], err = decode(data); err != nil {
			return nil, errkind.Within(err, fmt.Sprintf("%s[%d]", field, i))
		}
	}
	return all, nil
}

func decodeWrite(data []byte) (*write, error) {
	o, err := decodeObject(data, "op", "kind", "name", "value", "labels", "ttl", "session", "status", "owner", "finalizers", "version", "meta")
	if err != nil {
		return nil, err
	}
	op, _ := o.text("op") // anything else gets the error below
	w := &write{verb: verb(op)}
	if w.verb != verbPut && w.verb != verbPatch && w.verb != verbDelete {
		return nil, errkind.Field("op", `must be "put", "patch" or "delete"`)
	}
	if w.target, err = o.target(); err != nil {
		return nil, err
	}
	if err := w.target.checkComplete(); err != nil {
		return nil, err
	}
	return w, w.decodeFields(o)
}

func (t target) checkComplete() error {
	switch {
	case t.kind == "":
		return errcode.Missing.At("kind")
	case t.name == "":
		return errcode.Missing.At("name")
	}
	return nil
}

func decodePrecondition(data []byte) (*holdfast.Precondition, error) {
	o, err := decodeObject(data, "kind", "name", "version", "exists", "unchangedSince", "prefix", "selector", "session")
	if err != nil {
		return nil, err
	}
	if o["session"] != nil {
		return decodeFence(o)
	}
	t, err := o.target()
	if err != nil {
		return nil, err
	}
	if o["unchangedSince"] != nil {
		return decodeUnchanged(o, t)
	}
	if err := t.checkComplete(); err != nil {
		return nil, err
	}
	p := &holdfast.Precondition{Kind: resources, ResourceKind: t.kind, Name: t.name}
	const withOneTest = 3 // kind, name and the test
	switch exists := string(o["exists"]); {
	case len(o) == withOneTest && o["version"] != nil:
		version, err := o.revision("version")
		p.Test = &holdfast.Precondition_Version{Version: version}
		return p, err
	case len(o) == withOneTest && (exists == "true" || exists == "false"):
		p.Test = &holdfast.Precondition_Exists{Exists: exists == "true"}
		return p, nil
	}
	return nil, errkind.New(errkind.Invalid, "needs exactly one test: version, exists with true or false, or unchangedSince")
}

func decodeFence(o object) (*holdfast.Precondition, error) {
	id, _ := o.text("session") // anything else gets the error below
	if id == "" || len(o) > 1 {
		return nil, errkind.Field("session", "must be the ID of a session, and the only field of its precondition")
	}
	return fenceOf(id, nil), nil
}

func decodeUnchanged(o object, t target) (*holdfast.Precondition, error) {
	if t.kind == "" || o["name"] != nil || o["version"] != nil || o["exists"] != nil {
		return nil, errkind.Field("unchangedSince", "protects a list, so it needs a kind, and may have only a prefix and a selector")
	}
	since, sinceErr := o.revision("unchangedSince")
	prefix, prefixErr := o.text("prefix")
	where, whereErr := o.text("selector")
	unchanged := &holdfast.Unchanged{Selector: selectorOf(prefix, where, t.kind), Since: since}
	p := &holdfast.Precondition{Kind: resources, Test: &holdfast.Precondition_Unchanged{Unchanged: unchanged}}
	return p, cmp.Or(checkKind(t.kind), sinceErr, prefixErr, whereErr)
}
