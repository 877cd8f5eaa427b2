package store

import (
	"reflect"
	"testing"
)

// See package opaque for the reason.
func TestImportersReachNoBTree(t *testing.T) {
	seen := map[reflect.Type]bool{}

	var visit func(typ reflect.Type, path string)
	visit = func(typ reflect.Type, path string) {
		if seen[typ] {
			return
		}
		seen[typ] = true

		if typ.PkgPath() == "github.com/tidwall/btree" {
			t.Errorf("%s has the type %s; keep it in an opaque.Tree", path, typ)
			return
		}
		switch typ.Kind() {
		case reflect.Struct:
			for field := range typ.Fields() {
				visit(field.Type, path+"."+field.Name)
			}
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map, reflect.Chan:
			visit(typ.Elem(), path)
		default:
		}
	}
	visit(reflect.TypeFor[MemoryStore](), "MemoryStore")
}
