package plugins

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
)

const (
	// secretTimeout is how long a secret driver may take for one answer.
	secretTimeout = 30 * time.Second
	// maxRequests is the number of requests that one manager has open with one secret driver. Others wait for their turn.
	maxRequests = 64
	// maxValue is the size that a value must stay below, as for a stored secret.
	maxValue = 512_000
)

// Secrets asks secret drivers for values.
type Secrets struct {
	dial DialFunc

	mu    sync.Mutex
	turns map[string]*semaphore.Weighted // by the name of the driver
}

// NewSecrets returns a client of all secret drivers.
func NewSecrets(dial DialFunc) *Secrets {
	return &Secrets{dial: dial, turns: map[string]*semaphore.Weighted{}}
}

// secretRequest is the body of a request to a secret driver.
type secretRequest struct {
	SecretName          string            `json:",omitempty"`
	SecretLabels        map[string]string `json:",omitempty"`
	ServiceID           string            `json:",omitempty"`
	ServiceName         string            `json:",omitempty"`
	ServiceHostname     string            `json:",omitempty"`
	ServiceLabels       map[string]string `json:",omitempty"`
	ServiceEndpointSpec *endpoint         `json:",omitempty"`
	TaskID              string            `json:",omitempty"`
	TaskName            string            `json:",omitempty"`
	TaskImage           string            `json:",omitempty"`
	NodeID              string            `json:",omitempty"`
}

type endpoint struct {
	Mode  int32  `json:",omitempty"`
	Ports []port `json:",omitempty"`
}

type port struct {
	Name          string `json:",omitempty"`
	Protocol      int32  `json:",omitempty"`
	TargetPort    uint32 `json:",omitempty"`
	PublishedPort uint32 `json:",omitempty"`
	PublishMode   int32  `json:",omitempty"`
}

func requestFor(s *api.Secret, t *api.Task) secretRequest {
	r := secretRequest{
		SecretName: s.Spec.Annotations.Name, SecretLabels: s.Spec.Annotations.Labels,
		ServiceID: t.ServiceID, ServiceName: t.ServiceAnnotations.Name, ServiceLabels: t.ServiceAnnotations.Labels,
		ServiceHostname: t.Spec.GetContainer().GetHostname(),
		TaskID:          t.ID, TaskName: kinds.TaskName(t), TaskImage: t.Spec.GetContainer().GetImage(), NodeID: t.NodeID,
	}
	if spec := t.Endpoint.GetSpec(); spec != nil {
		r.ServiceEndpointSpec = &endpoint{Mode: int32(spec.Mode)}
		for _, p := range spec.Ports {
			r.ServiceEndpointSpec.Ports = append(r.ServiceEndpointSpec.Ports, port{
				Name: p.GetName(), Protocol: int32(p.GetProtocol()), TargetPort: p.GetTargetPort(), PublishedPort: p.GetPublishedPort(),
				PublishMode: int32(p.GetPublishMode()),
			})
		}
	}
	return r
}

// Get returns the value of a secret for one task. No value is used for a second task, so a driver's DoNotReuse always holds.
func (c *Secrets) Get(ctx context.Context, s *api.Secret, t *api.Task) ([]byte, error) {
	driver := clustervolume.PluginName(s.Spec.Driver.GetName())
	turns := c.turnsOf(driver)
	if err := turns.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer turns.Release(1)
	ctx, cancel := context.WithTimeout(ctx, secretTimeout)
	defer cancel()
	value, err := c.ask(ctx, driver, requestFor(s, t))
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, fmt.Errorf("the driver did not answer within %v", secretTimeout)
	case err != nil:
		return nil, err
	case len(value) == 0 || len(value) >= maxValue:
		return nil, fmt.Errorf("the driver's value has %d bytes, but must have from 1 to %d", len(value), maxValue-1)
	}
	return value, nil
}

func (c *Secrets) turnsOf(driver string) *semaphore.Weighted {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.turns[driver] == nil {
		c.turns[driver] = semaphore.NewWeighted(maxRequests)
	}
	return c.turns[driver]
}

func (c *Secrets) ask(ctx context.Context, driver string, r secretRequest) ([]byte, error) {
	body, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://plugin/SecretProvider.GetSecret", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/vnd.docker.plugins.v1.2+json")
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return c.dial(ctx, driver, SecretProvider)
	}}
	reply, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	var answer struct {
		Value []byte
		Err   string
	}
	// An answer that cannot be decoded may contain the value, and so may the decoder's error.
	isValid := json.NewDecoder(io.LimitReader(reply.Body, 2*maxValue)).Decode(&answer) == nil
	switch {
	case isValid && answer.Err != "":
		return nil, errors.New(words(answer.Err, map[string]string{"": string(answer.Value)}))
	case reply.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("the driver answered with the status %d", reply.StatusCode)
	case !isValid:
		return nil, errors.New("the driver's answer is not valid JSON, or is too long")
	}
	return answer.Value, nil
}
