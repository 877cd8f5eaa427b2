// Package opaque keeps the B-trees of the store out of the types that other packages can reach.
//
// Go compiles all methods of a generic type again in each package that can reach it, even through unexported fields. With the B-trees as
// plain fields, that would be half of the work for a small package that imports the store.
//
// If a call of a B-tree is inlined into another package, the compiler there assumes that its callback escapes to the heap. On hot paths,
// make such calls in a function that is not inlined.
package opaque

import "github.com/tidwall/btree"

// Tree holds a B-tree with values of type V. The zero value holds none.
//
// It has no methods, because their signatures would lead to the B-tree again.
type Tree[V any] struct {
	tree any // a *btree.Map[string, V]
}

// Wrap returns a Tree that holds a B-tree.
func Wrap[V any](tree *btree.Map[string, V]) Tree[V] { return Tree[V]{tree} }

// Unwrap returns the B-tree that t holds, or nil.
func Unwrap[V any](t Tree[V]) *btree.Map[string, V] {
	tree, _ := t.tree.(*btree.Map[string, V])
	return tree
}
