package backup_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/testsupport/inprocess"
	"holdfast/manager"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func getBackup(ctx context.Context, conn *grpc.ClientConn) (*backupfile.Reader, error) {
	stream, err := holdfast.NewClusterClient(conn).GetBackup(ctx, &holdfast.GetBackupRequest{})
	if err != nil {
		return nil, err
	}
	return backupfile.NewReader(backupfile.Receive(stream))
}

// Any manager sends a backup while others write. It has everything that was acknowledged before, also the data of secrets, and a
// store can load it. The audit log has the call.
func TestBackup(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "audit"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() }) //nolint:errcheck,gosec // the test has read it
	managers := inprocess.StartThree(t, manager.Config{AuditLog: log})
	jane := api.NewControlClient(managers[0].Remote(t))
	ctx, stop := context.WithCancel(t.Context())
	written := make(chan error, 1)
	go func() {
		var err error
		for i := 0; err == nil; i++ {
			_, err = jane.CreateService(ctx, &api.CreateServiceRequest{Spec: inprocess.ServiceSpec(fmt.Sprintf("s%d", i))})
		}
		written <- err
	}()
	for i, m := range managers {
		name := fmt.Sprintf("secret%d", i)
		made, err := jane.CreateSecret(t.Context(), &api.CreateSecretRequest{Spec: &api.SecretSpec{
			Annotations: api.Annotations{Name: name}, Data: []byte(name),
		}})
		if err != nil {
			t.Fatal(err)
		}
		for _, conn := range []*grpc.ClientConn{m.Control(t), m.Remote(t)} {
			r, err := getBackup(t.Context(), conn)
			if err != nil {
				t.Fatal(err)
			}
			restored := storetest.NewLoop(t, store.Options{ClusterID: r.Header.ClusterID}).Store
			if err := restored.Restore(r); err != nil {
				t.Fatal(err)
			}
			if s := store.Secrets.Get(restored.Root(), made.Secret.ID); string(s.GetSpec().Data) != name {
				t.Errorf("manager %d sent a backup of revision %d without %s, which revision %d has", i, r.Header.Revision, name, made.Secret.Meta.Version.Index)
			}
		}
	}
	stop()
	if err := errkind.FromStatus(<-written); !errkind.Is(err, errkind.Canceled) {
		t.Error(err)
	}
	var outcomes []string
	audit, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	for text := range strings.Lines(string(audit)) {
		var l struct{ Method, Outcome string }
		if err := json.Unmarshal([]byte(text), &l); err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(l.Method, "/GetBackup") {
			outcomes = append(outcomes, l.Outcome)
		}
	}
	if want := strings.Repeat("OK", 2*len(managers)); strings.Join(outcomes, "") != want {
		t.Errorf("the audit log has %v", outcomes)
	}
}
