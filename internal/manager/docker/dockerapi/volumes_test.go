package dockerapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"path/filepath"
	"testing"

	"github.com/moby/moby/api/types/volume"

	"holdfast/manager"
	"holdfast/test/testcluster"
)

const clusterVolume = `{"Name":"data","Driver":"csi","Labels":{"a":"1"},"ClusterVolumeSpec":{"Group":"g",
	"AccessMode":{"Scope":"multi","Sharing":"onewriter","MountVolume":{"FsType":"xfs"}},"CapacityRange":{"RequiredBytes":5}}}`

func TestClusterVolumes(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	f.want("GET /volumes", "", 200, `"Volumes":[]`)
	f.want("POST /volumes/create", clusterVolume, 201, `"Scope":"global"`, `"Scope":"multi","Sharing":"onewriter"`, `"FsType":"xfs"`,
		`"RequiredBytes":5`, `"Availability":"active"`)
	f.want("POST /volumes/create", clusterVolume, 409)
	f.want("POST /volumes/create", `{"Name":"x","Driver":"csi","ClusterVolumeSpec":{"AccessMode":{"Scope":"all"}}}`, 400, "single, multi")
	f.want("POST /volumes/create", `{"Name":"local"}`, 404, "--docker-engine")
	f.want("GET /v1.41/volumes/data", "", 404)
	f.want("GET /volumes?"+filter(`{"name":["at"],"driver":["csi:latest"],"label":["a=1"]}`), "", 200, `"data"`)
	f.want("GET /volumes?"+filter(`{"dangling":["true"]}`), "", 200, `!"data"`)
	f.want("GET /volumes?"+filter(`{"size":["1"]}`), "", 400)

	var shown volume.Volume
	if err := json.Unmarshal([]byte(f.want("GET /volumes/data", "", 200)), &shown); err != nil {
		t.Fatal(err)
	}
	f.want("PUT /volumes/data", `{}`, 400, "invalid volume version")
	f.want("DELETE /volumes/"+shown.ClusterVolume.ID[:10], "", 404)
	testcluster.Wait(t, "the update", func(context.Context) error { // the volume's controller may write in between
		err := json.Unmarshal([]byte(f.want("GET /volumes/data", "", 200)), &shown)
		if err != nil || shown.ClusterVolume.Spec.Availability == "drain" {
			return err
		}
		reply := must(f.open("PUT /volumes/data?version="+shown.ClusterVolume.Version.String(), `{"Spec":{"Availability":"drain"}}`))
		return errors.Join(errors.New(reply.Status), reply.Body.Close())
	})
	f.want("GET /volumes/data", "", 200, `"Group":"g"`, `"a":"1"`)
	f.want("DELETE /volumes/data", "", 204)
	f.want("DELETE /volumes/data", "", 404)
	f.want("DELETE /volumes/data?force=1", "", 204)
}

func TestLocalVolumes(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(testcluster.ShortDir(t), "engine.sock")
	serve := func(w http.ResponseWriter, r *http.Request) {
		answer, known := map[string]string{
			"volumes": `{"Volumes":[{"Name":"local"},{"Name":"copy","ClusterVolume":{}}]}`, "local": `{"Name":"local"}`, "create": "engine",
		}[path.Base(r.URL.Path)]
		if !known {
			w.WriteHeader(http.StatusNotFound)
		}
		must(io.WriteString(w, answer))
	}
	engine := &httptest.Server{Listener: must(net.Listen("unix", socket)), Config: &http.Server{Handler: http.HandlerFunc(serve)}}
	engine.Start()
	t.Cleanup(engine.Close)
	f := start(t, manager.Config{Docker: manager.Docker{Engine: "unix://" + socket}})
	f.want("POST /volumes/create", clusterVolume, 201)
	f.want("POST /volumes/create", `{"Name":"new"}`, 200, "engine")
	f.want("GET /volumes", "", 200, `"local"`, `"data"`, `!"copy"`)
	f.want("GET /v1.41/volumes", "", 200, `"local"`, `!"data"`)
	f.want("GET /volumes/data", "", 200, "ClusterVolume")
	f.want("DELETE /volumes/local", "", 200, `"local"`)

	// Without the engine, it is not known whether the name is also that of a local volume.
	engine.Close()
	f.want("GET /volumes", "", 200, `"data"`, "the local volumes are missing")
	f.want("DELETE /volumes/data", "", 502)
}

func TestSecretWithDriver(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	f.want("POST /secrets/create", `{"Name":"key","Driver":{"Name":"vault","Options":{"path":"a"}}}`, 201)
	f.want("GET /secrets/key", "", 200, `"Driver":{"Name":"vault","Options":{"path":"a"}}`)
}
