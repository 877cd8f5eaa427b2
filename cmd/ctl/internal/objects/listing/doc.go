// Package listing implements ls for any kind of object: its filters and selectors, and watching a list for changes.
package listing
