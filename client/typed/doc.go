// Package typed keeps values of your own Go types in a Holdfast cluster, with history, watches and transactions.
//
//	type Widget struct{ Color string }
//
//	widgets, err := typed.Open[Widget](ctx, c, "widget")
//	…
//	err = widgets.Create(ctx, typed.Item[Widget]{Name: "a", Value: Widget{Color: "red"}})
//	err = widgets.Update(ctx, "a", func(w *typed.Item[Widget]) error {
//		w.Value.Color = "blue"
//		return nil
//	})
//
// A Table is an extension, and its items are resources whose values are JSON. So ctl shows them, and compares and restores their
// versions. The client may be one of a stock managerd, or of a manager that runs in this program.
//
// Names of items ignore case: "Door" and "door" are the same item. Do not use case-sensitive keys, such as base64, as names.
//
// # Contexts
//
// The context of a call says how it reads and writes, so the same methods serve everywhere:
//
//   - A context from client.ReadAt reads a past revision, and one from client.WithMessage gives writes a reason for the history.
//   - Inside Atomically, all calls belong to one serializable transaction.
//   - Inside Lead, the cluster refuses writes once another process has become the leader.
//   - With the context of a Session, such as that of a Mutex, the cluster refuses writes once the session has ended.
//
// Lead, locks, sessions, caches and watches keep trying until their context ends, unless the managers refuse the certificate. A session
// outlasts that for its time to live. If the certificate has only expired, or its CA was rotated, Lead, caches and watches wait for
// client.Options.CertificateFile to be replaced. Other calls give up after client.Options.ConnectWait if no manager can be reached at all.
//
// # Status
//
// A struct may have one field with the tags
//
//	Status WidgetStatus `json:"-" holdfast:"status"`
//
// That field is stored outside of the spec. Changing it raises no generation and keeps no version, so a controller can report what it
// observes without pushing the users' changes out of the history.
//
// # Controllers
//
// A Cache holds a table in memory and indexes it. Cache.Controller returns a controller for its items, and Run runs controllers:
//
//	controller := cache.Controller(typed.Handler[Widget]{Reconcile: build, Finalizer: "workshop", Cleanup: dismantle})
//	err = typed.Lead(ctx, c, "workshop", 15*time.Second, func(ctx context.Context) error { return typed.Run(ctx, controller) })
//
// Reconcile runs when an item is new or has changed. Cleanup runs when it is being deleted, after its children are gone and before it is
// removed. No item has two calls at once. An error, a panic, a call that hangs or a value that does not fit the type harms only its item.
//
// An item with an Owner is deleted with that owner. Cache.OwnedBy finds the children of an item, and Cache.Owners reconciles the owner when
// a child changes. Table.Wait and Table.WaitGone wait for a controller's results. examples/tenants is a complete control plane.
//
// Cache.Reconcile is the same loop at a lower level. It passes only names, also those of removed items, and has no finalizer or timeout.
//
// # Errors and concurrency
//
// Errors are of type *errkind.Error, or come from the caller's own functions. All types are safe for concurrent use.
package typed
