package call

import (
	"cmp"
	"context"
	"time"
)

// guardInterval is how often the stream of a person checks the certificate. The manager closes the connection a second after it has refused
// a certificate, and a stream that is still open then cannot tell its caller why.
const guardInterval = 250 * time.Millisecond

// recheck fails if a caller that was admitted to a stream is no longer accepted.
func (i *Interceptor) recheck(caller Caller, method string) error {
	m, now := i.Methods[method], i.withRole(caller)
	return cmp.Or(i.accept(now, m.Class), authorize(now, method, m.Callers))
}

// guard returns a context that ends when a person's certificate expires or is no longer accepted, even if the stream is silent. Call finish
// with the handler's error. It returns the refusal instead if that has ended the stream, because the handler saw only a context end.
func (i *Interceptor) guard(ctx context.Context, caller Caller, method string) (_ context.Context, finish func(error) error) {
	ctx, cancel := context.WithDeadline(ctx, caller.expires())
	go func() {
		ticker := time.NewTicker(guardInterval)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			if i.recheck(caller, method) != nil {
				cancel()
			}
		}
	}()
	return ctx, func(err error) error {
		defer cancel()
		if ctx.Err() == nil {
			return err
		}
		return cmp.Or(i.recheck(caller, method), err)
	}
}
