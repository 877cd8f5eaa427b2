// Package rules checks and performs all writes of objects, for users and for controllers, so that the same rules hold
// for everybody.
//
//	res, err := s.Update(ctx, func(tx *store.Tx) error {
//		_, err := rules.CreateSecret(tx, spec)
//		return err
//	})
//
// The functions run inside the function for store.MemoryStore.Update. They read the state that the write is based on,
// so rules between objects also hold when the write is committed. They may run several times: they keep no state, never change
// their arguments, and use no clock or randomness except the transaction's.
//
// This package has the operations on each kind of object. Rules that are a subject of their own are in the packages below it.
// Who may ask for a write is left to the groups server and auth, and what follows from it to the orchestrator.
//
// Errors are of package errkind. Their field is the path in the request, such as
// spec.task.container.secrets[1].secret_id.
package rules
