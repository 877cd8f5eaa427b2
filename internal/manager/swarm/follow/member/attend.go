package member

import (
	"bytes"
	"context"
	"errors"
	"os"
	"runtime"
	"time"

	"github.com/cenkalti/backoff/v5"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/host/version"
)

const (
	firstPause   = 500 * time.Millisecond // before another session; doubles
	longestPause = 8 * time.Second
	renewPause   = time.Minute // after a failed renewal
	leastPeriod  = time.Second // between heartbeats
)

// attendance keeps this manager's node in the swarm as an engine does: with a session at the dispatcher. So `docker node ls` shows it as ready, and
// it learns of new roots and when to renew its certificate. A swarm cannot replace its root while a node does not report that it has the new one.
type attendance struct {
	*Observer
	conn  grpc.ClientConnInterface // to the leader
	due   time.Time                // when the certificate is to be renewed
	pause *backoff.ExponentialBackOff
}

func newAttendance(o *Observer) *attendance {
	pause := &backoff.ExponentialBackOff{InitialInterval: firstPause, MaxInterval: longestPause, Multiplier: 2}
	return &attendance{Observer: o, conn: o.forward, due: o.keys.Valid().Renewal(), pause: pause}
}

// run has one session after another, until ctx ends. No error is final: without a session, the member still follows.
func (a *attendance) run(ctx context.Context) error {
	for {
		if err := a.session(ctx); err != nil && ctx.Err() == nil {
			a.logger.Debug("the session with the swarm's dispatcher has ended", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(a.pause.NextBackOff()):
		}
	}
}

// session has one session. It ends after the certificate was changed, because the next one reports it.
func (a *attendance) session(ctx context.Context) error {
	b, err := a.dir.certificate()
	if err != nil {
		return err
	}
	description, err := describe(b)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	messages := make(chan *api.SessionMessage)
	group.Go(func() error { return a.listen(ctx, group, description, messages) })
	group.Go(func() error { return a.untilChanged(ctx, b, messages) })
	return group.Wait()
}

var errChanged = errors.New("the certificate or the root CA has changed")

// untilChanged does what messages ask for, and renews the certificate when it is time. It returns errChanged after either has changed something.
func (a *attendance) untilChanged(ctx context.Context, b ca.Bundle, messages <-chan *api.SessionMessage) error {
	renewal := time.NewTimer(time.Until(a.due))
	defer renewal.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-renewal.C:
			return a.renew(ctx, b)
		case m := <-messages:
			a.pause.Reset()
			if err := a.heed(ctx, b, m); err != nil {
				return err
			}
		}
	}
}

// listen passes on what the dispatcher says, and sends heartbeats.
func (a *attendance) listen(ctx context.Context, group *errgroup.Group, description *api.NodeDescription, to chan<- *api.SessionMessage) error {
	client := api.NewDispatcherClient(a.conn)
	stream, err := client.Session(ctx, &api.SessionRequest{Description: description})
	if err != nil {
		return err
	}
	for first := true; ; first = false {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		if first {
			group.Go(func() error { return beat(ctx, client, m.SessionID) })
		}
		select {
		case to <- m:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func beat(ctx context.Context, client api.DispatcherClient, session string) error {
	for {
		resp, err := client.Heartbeat(ctx, &api.HeartbeatRequest{SessionID: session})
		if err != nil {
			return err
		}
		period := time.Duration(resp.Period.GetSeconds())*time.Second + time.Duration(resp.Period.GetNanos())
		select {
		case <-time.After(max(period, leastPeriod)):
		case <-ctx.Done():
			return nil
		}
	}
}

// heed does what a message asks for.
func (a *attendance) heed(ctx context.Context, b ca.Bundle, m *api.SessionMessage) error {
	if len(m.RootCA) > 0 && !bytes.Equal(m.RootCA, b.Roots) {
		b.Roots = m.RootCA
		if err := a.use(b); err != nil { // the certificate is of another root
			return err
		}
		return errChanged
	}
	if m.Node != nil && m.Node.Certificate.Status.State == api.IssuanceStatus_ROTATE {
		return a.renew(ctx, b)
	}
	return nil
}

// renew gets a new certificate for the same key, and returns errChanged. If that fails, it is due again soon.
func (a *attendance) renew(ctx context.Context, b ca.Bundle) error {
	a.due = time.Now().Add(renewPause)
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	chain, err := renew(ctx, a.conn, b.Key)
	if err == nil {
		b.Chain = chain
		err = a.use(b)
	}
	if err != nil {
		a.logger.Warn("could not renew this manager's certificate for the swarm", "until", a.keys.Valid().Until, "err", err)
		return err
	}
	a.due = a.keys.Valid().Renewal()
	a.logger.Info("renewed this manager's certificate for the swarm", "until", a.keys.Valid().Until)
	return errChanged
}

// use checks a certificate, writes it to disk, and uses it for new connections.
func (a *attendance) use(b ca.Bundle) error {
	if err := newKeychain().Replace(b); err != nil {
		return err
	}
	if err := a.dir.setCertificate(b); err != nil {
		return err
	}
	return a.keys.Replace(b)
}

// describe returns what the swarm shows of this manager's node.
func describe(b ca.Bundle) (*api.NodeDescription, error) {
	hostname, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	subject, publicKey, err := b.Issuer()
	if err != nil {
		return nil, err
	}
	return &api.NodeDescription{
		Hostname: hostname, Platform: &api.Platform{Os: runtime.GOOS, Architecture: runtime.GOARCH},
		Resources: &api.Resources{}, Engine: &api.EngineDescription{EngineVersion: "Holdfast " + version.Read().Version},
		TLSInfo: &api.NodeTLSInfo{TrustRoot: b.Roots, CertIssuerSubject: subject, CertIssuerPublicKey: publicKey},
	}, nil
}
