package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
)

// documents is the number of items that gets read, and that puts replace.
const documents = 2000

// gateway stores accounts as a program in any language would: with JSON over HTTP/1.1 and mutual TLS, at the leader.
type gateway interface {
	put(ctx context.Context, name string, a account) error
	get(ctx context.Context, name string) (account, error)
}

// openGateway creates the documents, unless that is done.
func (b *bench) openGateway(ctx context.Context) (err error) {
	if b.gateway != nil {
		return nil
	}
	system, ok := b.system.(interface {
		gateway(leader client) (gateway, error)
	})
	if !ok {
		return fmt.Errorf("%s has no HTTP API", b.name())
	}
	if b.gateway, err = system.gateway(b.clients[0]); err != nil {
		return err
	}
	var stored atomic.Int64
	return b.repeat(ctx, documents, 64, func(ctx context.Context, _ client) error {
		return b.gateway.put(ctx, documentName(int(stored.Add(1))), account{Notes: filler})
	})
}

func documentName(i int) string { return fmt.Sprint("document-", i%documents) }

// httpPuts creates an item or replaces one, at random. Each put has a new value, since Holdfast skips a write that changes nothing.
func (b *bench) httpPuts(ctx context.Context, clients int) error {
	if err := b.openGateway(ctx); err != nil {
		return err
	}
	return b.load(ctx, "HTTP put", clients, 1, func(ctx context.Context, _ client) error {
		name := documentName(rand.N(documents))
		if rand.N(2) == 0 {
			name = b.fresh()
		}
		return b.gateway.put(ctx, name, account{Balance: int(b.created.Add(1)), Notes: filler})
	})
}

func (b *bench) httpGets(ctx context.Context, clients int) error {
	if err := b.openGateway(ctx); err != nil {
		return err
	}
	return b.load(ctx, "HTTP get", clients, 1, func(ctx context.Context, _ client) error {
		a, err := b.gateway.get(ctx, documentName(rand.N(documents)))
		if err == nil && a.Notes != filler {
			err = fmt.Errorf("read %+v", a)
		}
		return err
	})
}

// jsonClient calls one server.
type jsonClient struct {
	base string
	http *http.Client
}

func newJSONClient(base string, config *tls.Config) jsonClient {
	const connections = 256 // more than there are clients, so that each keeps its connection
	// With a TLS configuration of its own, the transport does not try HTTP/2.
	return jsonClient{base, &http.Client{Transport: &http.Transport{TLSClientConfig: config, MaxIdleConnsPerHost: connections}}}
}

// call sends a request, which may be nil, and decodes the answer unless reply is nil.
func (c jsonClient) call(ctx context.Context, method, path string, request, reply any) (err error) {
	var body []byte
	if request != nil {
		if body, err = json.Marshal(request); err != nil {
			return err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	answer, err := c.http.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	switch {
	case err != nil:
		return err
	case answer.StatusCode >= http.StatusMultipleChoices:
		return fmt.Errorf("%s %s: %s: %s", method, path, answer.Status, data)
	case reply == nil:
		return nil
	}
	return json.Unmarshal(data, reply)
}

type holdfastGateway struct{ jsonClient }

type holdfastItem struct {
	Value account `json:"value"`
}

func (h *holdfast) httpAddr(i int) string { return fmt.Sprintf("127.0.0.1:%d", h.ports[members+i]) }

func (h *holdfast) gateway(leader client) (gateway, error) {
	pair, err := tls.X509KeyPair(h.bundle.Chain, h.bundle.Key)
	config := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(h.bundle.Roots)
	at, _ := leader.(managerClient)
	return holdfastGateway{newJSONClient("https://"+h.httpAddr(at.member)+"/v1/resources/account/", config)}, err
}

func (g holdfastGateway) put(ctx context.Context, name string, a account) error {
	return g.call(ctx, http.MethodPut, name, holdfastItem{a}, nil)
}

func (g holdfastGateway) get(ctx context.Context, name string) (account, error) {
	var item holdfastItem
	err := g.call(ctx, http.MethodGet, name, nil, &item)
	return item.Value, err
}

type etcdGateway struct{ jsonClient }

// etcdPair is a key with its value. Both are base64 in JSON.
type etcdPair struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value,omitempty"`
}

func (e *etcd) gateway(leader client) (gateway, error) {
	at, _ := leader.(etcdClient)
	for i := range members {
		if e.clientURL(i) == at.Endpoints()[0] {
			return etcdGateway{newJSONClient(fmt.Sprintf("https://127.0.0.1:%d/v3/kv/", e.ports[2*members+i]), e.tls.Clone())}, nil
		}
	}
	return nil, fmt.Errorf("%s is no member", at.Endpoints())
}

func (g etcdGateway) put(ctx context.Context, name string, a account) error {
	data, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return g.call(ctx, http.MethodPost, "put", etcdPair{[]byte(name), data}, nil)
}

func (g etcdGateway) get(ctx context.Context, name string) (a account, _ error) {
	var found struct{ Kvs []etcdPair }
	if err := g.call(ctx, http.MethodPost, "range", etcdPair{Key: []byte(name)}, &found); err != nil {
		return a, err
	}
	if len(found.Kvs) != 1 {
		return a, fmt.Errorf("%s does not exist", name)
	}
	err := json.Unmarshal(found.Kvs[0].Value, &a)
	return a, err
}
