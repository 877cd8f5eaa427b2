package engines

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	mediatypes "github.com/google/go-containerregistry/pkg/v1/types"

	"holdfast/internal/testsupport/prereq"
	"holdfast/internal/testsupport/registrytest"
	"holdfast/test/testcluster"
)

// pruneRegistry is the address at which each engine of a pruneSite finds the same registry.
const pruneRegistry = "127.0.0.1:5000"

// pruneSite has the oldest engine, the default one, and one with containerd's store. The service web runs on each.
type pruneSite struct {
	*execSite
	registry *registrytest.Registry
	app      v1.Layer
}

func newPruneSite(t *testing.T) *pruneSite {
	t.Helper()
	machines := testcluster.NewMachines(t, 4)
	s := &pruneSite{execSite: &execSite{dir: testcluster.ShortDir(t)}, registry: registrytest.New(), app: appLayer(t)}
	recent := defaultEngine()
	if recent == oldestEngine { // it has only one image store
		recent = "dockerd"
	}
	s.engines = []*engine{
		newEngineOf(t, machines[1], oldestEngine),
		newEngineOf(t, machines[2], recent, "--storage-driver=overlay2"),
		newEngineOf(t, machines[3], recent, "--feature=containerd-snapshotter=true"),
	}
	s.managers = newManagersWith(t, machines[:1], map[int][]string{0: {"--audit-log", s.auditLog(0)}})

	token := strings.TrimSpace(s.ctl("cluster", "token", "worker", "-q"))
	for _, e := range s.engines {
		l, err := openOn(e.machine, func() (net.Listener, error) { return (&net.ListenConfig{}).Listen(t.Context(), "tcp", pruneRegistry) })
		s.check(err)
		server := &httptest.Server{Listener: l, Config: &http.Server{Handler: s.registry, ReadHeaderTimeout: within}}
		server.Start()
		t.Cleanup(server.Close)

		e.must("swarm", "join", "--token", token, machines[0].IP+":2377")
		s.hosts = append(s.hosts, e.hostname())
		s.expect("ctl node update --label-add holdfast.engine-socket="+e.dir+"/docker.sock "+e.node(), 0, "")
	}
	s.expect("ctl --timeout 2m service create --resolve-image never --name web --mode global "+s.pull("web", s.app)+" idle", 0, "")
	return s
}

func appLayer(t *testing.T) v1.Layer {
	t.Helper()
	program, err := os.ReadFile(filepath.Join(testcluster.Binaries(t), "app"))
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	files := tar.NewWriter(&archive)
	files.WriteHeader(&tar.Header{Name: "app", Mode: 0o755, Size: int64(len(program))}) //nolint:errcheck,gosec // Close reports it
	files.Write(program)                                                                //nolint:errcheck,gosec // see above
	if err := files.Close(); err != nil {
		t.Fatal(err)
	}

	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive.Bytes())), nil })
	if err != nil {
		t.Fatal(err)
	}
	return layer
}

func (s *pruneSite) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *pruneSite) layer(size int64) v1.Layer {
	layer, err := random.Layer(size, mediatypes.DockerLayer)
	s.check(err)
	return layer
}

// pull has all engines pull a new image by its digest, as they do for a service. It was created years ago. pull returns NAME:1@DIGEST.
func (s *pruneSite) pull(repository string, layers ...v1.Layer) string {
	s.t.Helper()
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: runtime.GOARCH, Created: v1.Time{Time: time.Unix(1e9, 0)}, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{Entrypoint: []string{"/app"}, Labels: map[string]string{"name": repository}},
	})
	s.check(err)
	image, err = mutate.AppendLayers(image, layers...)
	s.check(err)
	tag, err := name.NewTag(pruneRegistry + "/" + repository + ":1")
	s.check(err)
	s.check(remote.Write(tag, image, remote.WithTransport(registrytest.Transport{Handler: s.registry})))
	digest, err := image.Digest()
	s.check(err)

	ref := fmt.Sprintf("%s@%s", tag, digest)
	s.onAll("docker pull " + ref)
	return ref
}

func (s *pruneSite) onAll(command string) {
	s.t.Helper()
	for _, e := range s.engines {
		_, err := e.shell(command)
		s.check(err)
	}
}

// wantImages checks that all engines have some images, or that none has any of them.
func (s *pruneSite) wantImages(present bool, refs ...string) {
	s.t.Helper()
	for _, e := range s.engines {
		for _, ref := range refs {
			if _, err := e.docker("image", "inspect", ref); (err == nil) != present {
				s.t.Fatalf("%s on %s: want it present: %v; got %v", ref, e.hostname(), present, err)
			}
		}
	}
}

type diskRow struct {
	Images, Containers, Volumes, Prunable struct{ Count, Size int64 }
}

func (s *pruneSite) df(flags string) (rows []diskRow) {
	s.t.Helper()
	code, out := s.sh("ctl node df -o json " + flags + " 2>/dev/null")
	if err := json.Unmarshal([]byte(out), &rows); err != nil || code != 0 || len(rows) != len(s.engines) {
		s.t.Fatalf("df has ended with %d and %v:\n%s", code, err, out)
	}
	return rows
}

func TestPrune(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newPruneSite(t)
	spared := s.pullSparedImages()

	// Two images share a layer with web, and one with each other. The second also has tags in two repositories.
	shared := s.layer(2 << 20)
	stale := []string{s.pull("stale-a", s.app, shared, s.layer(1<<20)), s.pull("stale-b", s.app, shared, s.layer(1<<20))}
	s.onAll("docker tag " + stale[1] + " other:1 && docker tag " + stale[1] + " another:1")
	s.onAll(`d=$(mktemp -d -p ` + s.dir + `) && cd $d && echo 1 >f && tar -c f | docker import - loaded:1 && ` +
		`docker save loaded:1 >l.tar && docker rmi loaded:1 && docker load <l.tar && ` +
		`printf 'FROM loaded:1\nCOPY f /a\nCOPY f /b\n' >Dockerfile && DOCKER_BUILDKIT=0 docker build -t built:1 .`)
	s.onAll(`head -c 100000 /dev/zero >$(docker volume inspect --format '{{.Mountpoint}}' $(docker volume create data))/file`)

	s.expect("ctl node prune --local-images", 0, "^There is no image to remove.\n$")
	s.checkAge(stale[0])
	s.expect("ctl node prune --older-than 0s", 2, "would remove 6 images.*\n.*--yes=remove-images")
	s.expect("ctl node prune --older-than 0s --dry-run", 0, "(?s)left out 3 unused images.*--local-images.*Would remove 6 images")
	s.wantImages(true, stale...)

	before := s.df("--older-than 0s")
	s.expect("ctl node prune --older-than 0s --yes", 0, "Removed 6 images")
	s.wantImages(false, append(stale, "other:1", "another:1")...)
	s.wantImages(true, "loaded:1", "built:1")
	for i, after := range s.df("--older-than 0s") {
		promised, freed := before[i].Prunable.Size, before[i].Images.Size-after.Images.Size
		if promised < freed*3/4 || promised > freed*5/4 || freed < 4<<20 || after.Prunable.Count != 0 {
			t.Errorf("%s has freed %d bytes instead of %d, and now has %+v", s.hosts[i], freed, promised, after)
		}
		if after.Volumes.Count != 1 || after.Volumes.Size != 100000 || after.Containers.Count != 2 {
			t.Errorf("%s has %+v", s.hosts[i], after)
		}
	}

	s.checkChangesWhileAsking()
	s.expect("ctl node prune --older-than 0s --local-images --yes", 0, "Removed")
	s.wantImages(false, "loaded:1", "built:1")
	s.expect("ctl node prune --older-than 0s --local-images --dry-run", 0, "^There is no image to remove.\n$")
	s.wantImages(true, spared...)
	s.onAll("docker volume inspect data")
	s.expect("cat audit0", 0, `"operation":"prune images","node":"`+strings.Join(s.hosts, ",")+`","images":6`)

	// Only the relay with the engine's socket stays for a while.
	for _, e := range s.engines {
		s.eventually("docker --host unix://"+e.dir+"/docker.sock ps --all --quiet --filter name=holdfast-relay | wc -l", 0, "^[01]\n$")
	}

	last := s.pull("last", s.layer(1000))
	s.engines[0].stop(syscall.SIGTERM)
	s.engines = s.engines[1:]
	s.expect("ctl node prune --older-than 0s --yes", 5, "Removed 2 images.*\nerror: node "+s.hosts[0])
	s.wantImages(false, last)
	s.expect("ctl node df", 5, "(?s)"+s.hosts[2]+".*error: node "+s.hosts[0])

	s.expect("ctl node prune --older-than -1h", 2, "negative")
	s.expect("ctl node prune nowhere", 7, "nowhere")
	s.expect("ctl cluster update --exec=false", 0, "")
	s.expect("ctl node df", 4, "turned off")
	s.expect("ctl node prune --yes", 4, "turned off")
}

// pullSparedImages returns images that are needed, although none has a container that runs.
func (s *pruneSite) pullSparedImages() (refs []string) {
	pull := func(repository string) string {
		refs = append(refs, s.pull(repository, s.layer(1000)))
		return refs[len(refs)-1]
	}
	const flags = " -d --resolve-image never "

	s.expect("ctl service create --replicas 0 --name idle"+flags+pull("first-version"), 0, "")
	s.expect("ctl service update idle"+flags+"--image "+pull("previous-version"), 0, "")
	s.onAll("docker tag " + pull("by-tag") + " by-tag")
	s.expect("ctl service update idle"+flags+"--image docker.io/library/by-tag:latest", 0, "")
	s.expect("ctl service create --replicas 0 --name gone"+flags+pull("removed")+" && ctl service rm gone", 0, "")

	file := "{services: {app: {image: '" + pull("release") + "', deploy: {replicas: 0}}}}"
	s.expect("echo "+quote(file)+" | ctl stack deploy"+flags+"-c - shop && ctl service rm --purge shop_app", 0, "")
	s.onAll("docker create " + pull("stopped-container"))
	return refs
}

// checkAge checks the default age with an image of the classic stores, which know when it came only by its file.
func (s *pruneSite) checkAge(ref string) {
	for i, days := range []time.Duration{8, 6} {
		e, then := s.engines[i], time.Now().Add(-days*24*time.Hour)
		id := strings.TrimPrefix(e.must("image", "inspect", "--format", "{{.Id}}", ref), "sha256:")
		s.check(os.Chtimes(filepath.Join(e.dir, "data/image/overlay2/imagedb/content/sha256", id), then, then))
	}
	s.expect("ctl node prune --dry-run", 0, `^NODE.*\n`+s.hosts[0]+` +\S+/stale-a@\S+ .* 8d ago +registry\nWould remove 1 image,`)
}

// checkChangesWhileAsking checks that a prune removes only what was listed, and is still unused after the answer.
func (s *pruneSite) checkChangesWhileAsking() {
	var listed []string
	for _, repository := range []string{"deployed", "created", "renamed", "unchanged"} {
		listed = append(listed, s.pull(repository, s.layer(1000)))
	}
	ctl := filepath.Join(testcluster.Binaries(s.t), "ctl")
	v := s.startInTerminal(ctl, "--socket", s.sockets[0], "node", "prune", "--older-than", "0s")
	v.shows(`Remove 12 images.*\[y/N\]`)

	s.expect("ctl service create -d --replicas 0 --resolve-image never --name late "+listed[0], 0, "")
	s.onAll("docker create " + listed[1] + " && docker tag " + listed[2] + " mine:1")
	unlisted := s.pull("unlisted", s.layer(1000))
	v.types("y\r", "stays on node")
	v.ends("Removed 3 images", 0)

	s.wantImages(true, slices.Concat(listed[:3], []string{unlisted})...)
	s.wantImages(false, listed[3])
}
