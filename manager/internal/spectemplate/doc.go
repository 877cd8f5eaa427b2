// Package spectemplate checks the Go templates in the spec of a service, such as {{.Task.Slot}} in a hostname.
//
// Engines expand them. A manager expands them beforehand with sample values, so that a mistake is refused and does not fail every task. The
// work that a template may cause is bounded.
package spectemplate
