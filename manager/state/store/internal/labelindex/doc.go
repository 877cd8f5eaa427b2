// Package labelindex finds the resources of a kind by the value of a label.
//
// These indexes are no part of the replicated state. To fill one with a million resources in Apply would stall all writes, and to store its
// keys with the resources would change each of them. So a member builds an index beside Apply when it first needs it, and Apply then keeps
// it current.
package labelindex
