// Package usage counts the size of the resources of each kind, and decides whether a write fits the quotas.
//
// A Usage is derived from the resources alone, and is not saved. It is the same whether it has followed decoded changes, as HEAD's does,
// or encoded ones, as ROOT's does. It has no lock: whoever changes a Usage that others read must clone it first.
package usage
