package moby

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/gogo/protobuf/proto"
	"github.com/gogo/protobuf/types"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/internal/model/convert"
)

// deliberate lists where we differ from the engine.
var deliberate = map[string]*regexp.Regexp{
	"the engine loses the default log driver":  regexp.MustCompile(`^Cluster\.?Spec\.TaskDefaults.*theirs none$`),
	"the engine loses options of mounts":       regexp.MustCompile(`Mounts\.\d+\.(Consistency|BindOptions(\.Createmountpoint|\.Readonly\w+)?):.*theirs none$`),
	"the engine loses auxiliary addresses":     regexp.MustCompile(`^NetworkSpec.*\.Reserved\..*theirs none$`),
	"swap is newer than this engine":           regexp.MustCompile(`\.(SwapBytes|MemorySwappiness).*theirs none$`),
	"the data of a secret is never shown":      regexp.MustCompile(`^Secret\.Spec\.Data: ours none`),
	"containers are never null":                regexp.MustCompile(`^Network\.Containers: ours {}`),
	"jobs and networks show before allocation": regexp.MustCompile(`^Service\.(JobStatus|Endpoint\.VirtualIPs).*theirs none$`),
	"the handler invents names":                regexp.MustCompile(`^ServiceSpec\.Annotations\.Name: ours none, theirs "[a-z]+_[a-z]+"$`),
	"networks are stored in the task's spec":   regexp.MustCompile(`^ServiceSpec\.Networks\..*ours none`),
	"zeros that mean nothing are not stored": regexp.MustCompile(
		`^ServiceSpec.*\.((Update|Rollback)\.Delay|Healthcheck\.\w+): ours none, theirs {}$`),
}

// neverShown lists the fields of Docker's types that the conversion does not set.
var neverShown = []string{
	"CAConfig.SigningCACert", "CAConfig.SigningCAKey", "SecretSpec.Data", // only written
	"Inspect.Services", "Inspect.Status", "Network.ConfigOnly", "Network.Peers", // not in the stored network
	"Mount.ClusterOptions", "Mount.ImageOptions", "TaskSpec.PluginSpec", // empty, or refused
	"Service.Spec", "Service.PreviousSpec", // hidden by those of DockerService
	"Service.ServiceStatus", // counted by the handler
}

func read(t *testing.T, resource string, body []byte) (proto.Message, error) {
	switch resource {
	case "services":
		return convert.ServiceSpec(decode[convert.DockerServiceSpec](t, body), nil, convert.Newest)
	case "nodes":
		return convert.NodeSpec(decode[swarm.NodeSpec](t, body), &api.NodeSpec{})
	case "secrets":
		return convert.SecretSpec(decode[swarm.SecretSpec](t, body)), nil
	case "configs":
		return convert.ConfigSpec(decode[swarm.ConfigSpec](t, body)), nil
	case "networks":
		return convert.NetworkSpec(decode[network.CreateRequest](t, body))
	}
	return convert.ClusterSpec(body, &api.ClusterSpec{})
}

func TestSameAsEngine(t *testing.T) {
	o := startOracle(t)
	t.Run("every field", func(t *testing.T) {
		f := filler{rand.New(rand.NewPCG(1, 2)), t, rootCertificate(t)}
		for range 50 {
			o.fullRequests(t, f)
			o.fullObjects(t, f)
		}
		for field, set := range o.set {
			if set == slices.Contains(neverShown, field) {
				t.Errorf("%s: shown is %v", field, set)
			}
		}
	})
	t.Run("recorded", o.recorded)
}

func (o *oracle) fullRequests(t *testing.T, f filler) {
	service, net := full[swarm.ServiceSpec](f), full[network.CreateRequest](f)
	service.TaskTemplate.PluginSpec, service.TaskTemplate.NetworkAttachmentSpec = nil, nil // these four are refused
	net.ConfigOnly, *net.EnableIPv4 = false, true
	for resource, request := range map[string]any{
		"services": service, "networks": net, "nodes": full[swarm.NodeSpec](f), "swarm": full[swarm.Spec](f),
		"secrets": full[swarm.SecretSpec](f), "configs": full[swarm.ConfigSpec](f),
	} {
		if o.reads(t, resource, encode(t, request)) == nil {
			t.Errorf("the request for %s was refused", resource)
		}
	}
}

func (o *oracle) fullObjects(t *testing.T, f filler) {
	service, task := full[api.Service](f), full[api.Task](f)
	service.Spec.Task.Runtime, service.PreviousSpec.Task.Runtime = full[api.TaskSpec_Container](f), full[api.TaskSpec_Container](f)
	service.Spec.Networks, service.PreviousSpec.Networks = service.Spec.Task.Networks, service.PreviousSpec.Task.Networks // we show those that count
	for i, n := range service.Spec.Task.Networks {
		service.Endpoint.VirtualIPs[i].NetworkID = n.Target
	}
	if service.Spec.GetReplicatedJob() == nil && service.Spec.GetGlobalJob() == nil {
		service.JobStatus = nil
	}
	if task.Spec.GetGeneric() != nil {
		task.Spec.Runtime = full[api.TaskSpec_Container](f)
	}
	cluster, node, net, secret, config := full[api.Cluster](f), full[api.Node](f), full[api.Network](f), full[api.Secret](f), full[api.Config](f)
	o.shows(t, service, convert.Service(service, convert.Oldest))
	o.shows(t, task, convert.Task(task))
	o.shows(t, cluster, convert.Swarm(cluster))
	o.shows(t, node, convert.Node(node, cluster))
	o.shows(t, net, convert.Network(net))
	o.shows(t, secret, convert.Secret(secret))
	o.shows(t, config, convert.Config(config))
}

func (o *oracle) recorded(t *testing.T) {
	write := regexp.MustCompile(`/(services|nodes|secrets|configs|networks|swarm)/(create|([^/]+/)?update)`)
	const edges = "../../internal/manager/docker/dockerapi/testdata/edges"
	for _, file := range []string{"testdata/cli-28.2.2", "testdata/cli-others", "testdata/sdks", edges} {
		text, err := os.ReadFile(file + ".jsonl")
		check(t, err)
		compared := 0
		for line := range bytes.Lines(text) {
			call := decode[struct {
				ID  string
				Req struct {
					URI  string
					Body json.RawMessage
				}
				Resp struct {
					Status int
					Body   json.RawMessage
				}
			}](t, line)
			m := write.FindStringSubmatch(call.Req.URI)
			if m == nil || call.Req.Body == nil || bytes.Contains(call.Resp.Body, []byte("invalid JSON")) {
				continue
			}
			compared++
			t.Run(call.ID, func(t *testing.T) {
				if spec, ok := o.reads(t, m[1], call.Req.Body).(*api.ServiceSpec); ok && call.Resp.Status < 300 {
					service := &api.Service{Spec: *spec, Meta: api.Meta{CreatedAt: &types.Timestamp{}, UpdatedAt: &types.Timestamp{}}}
					o.shows(t, service, convert.Service(service, convert.Newest))
				}
			})
		}
		if compared == 0 {
			t.Errorf("%s has no requests", file)
		}
	}
}

func rootCertificate(t *testing.T) string {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "root"}}
	der, err := x509.CreateCertificate(rand.NewChaCha8([32]byte{}), template, template, key.Public(), key)
	check(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}
