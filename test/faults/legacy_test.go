package faults

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/model/servicespec"
	"holdfast/internal/testsupport/prereq"
	"holdfast/manager/state/store"
	"holdfast/test/testcluster"
)

// A leader of an earlier release would accept these settings, and ignore them.
func TestOlderLeaderGetsNoNewSetting(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		if release.Format == store.Format {
			prereq.Optional(t, "this release has all settings")
		}
		c := startRelease(t, release)
		must(t, c, "service", "create", "--detach", "--name", "web", "app:1")
		schema := filepath.Join(t.TempDir(), "schema.json")
		if err := os.WriteFile(schema, []byte("{}"), 0o600); err != nil {
			t.Fatal(err)
		}
		stack := writeStack(t, "{image: app, deploy: {labels: {holdfast.promote-after: 1m}}}")
		for command, needs := range map[string]uint32{
			"service update --detach --sticky web":                       2,
			"service update --detach --label-add holdfast.sticky=1 web":  2,
			"cluster update --max-tasks 1000":                            2,
			"service update --detach --update-canary 1 web":              3,
			"service update --detach --label-add holdfast.canary=2 web":  3,
			"service create --detach --name db --restart-max-delay 1m a": 3,
			"stack deploy --detach -c " + stack + " shop":                3,
			"cluster update --exec=false":                                3,
			"secret create --driver vault key":                           3,
			"service update --clear-legacy-defaults web":                 4,
			"resource schema set widget " + schema:                       5,
		} {
			if needs <= release.Format {
				continue
			}
			want := fmt.Sprintf("need cluster format %d, but the cluster uses format %d", needs, release.Format)
			if r := c.Ctl(strings.Fields(command)...); r.Code == 0 || !strings.Contains(r.Err, want) {
				t.Errorf("ctl %s: %+v", command, r)
			}
		}
		if services := c.CheckSame().Services; len(services) != 1 || services[0].Meta.Generation != 1 {
			t.Errorf("the services are %v", services)
		}
	})
}

// The record of the legacy defaults lasts until a user clears it, and changes nothing else.
func TestUpgradeRecordsLegacyDefaults(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		c := startRelease(t, release)
		first, second := writeStack(t, "{image: 'app:1'}"), writeStack(t, "{image: 'app:2'}")
		must(t, c, "stack", "deploy", "--detach", "-c", first, "shop")
		m := c.Members[0]
		m.Stop()
		m.Program = ""
		m.Start()
		awaitFormat(t, c)
		must(t, c, "service", "create", "--detach", "--name", "later", "app:1")
		testcluster.Wait(t, "the records", func(ctx context.Context) error {
			for cluster, err := range m.Client().Clusters(ctx, nil) {
				if err != nil || cluster.LegacyDefaultsUntil != 0 {
					return fmt.Errorf("they are not complete: %w", err)
				}
			}
			return nil
		})
		must(t, c, "stack", "diff", "-c", first, "shop")
		must(t, c, "stack", "diff", "shop")

		legacy := release.Format <= servicespec.LastFormatWithLegacyDefaults
		for _, step := range []struct {
			command, service string
			want             bool
		}{
			{"service ls", "later", false},
			{"service ls", "shop_web", legacy},
			{"stack deploy --detach -c " + second + " shop", "shop_web", legacy},
			{"stack rollback --detach shop", "shop_web", legacy},
			{"service update --detach --env-add A=1 shop_web", "shop_web", legacy},
			{"service rollback --detach shop_web", "shop_web", legacy},
			{"service update --clear-legacy-defaults shop_web", "shop_web", false},
			{"service update --detach --clear-legacy-defaults --env-add A=2 shop_web", "shop_web", false},
			{"service rollback --detach --to 1 shop_web", "shop_web", false},
		} {
			must(t, c, strings.Fields(step.command)...)
			if r := c.Ctl("service", "inspect", step.service); r.Code != 0 || strings.Contains(r.Out, `"legacyDefaults": true`) != step.want {
				t.Fatalf("after ctl %s, want the record in %s: %t; got %+v", step.command, step.service, step.want, r)
			}
		}
	})
}

// startRelease starts a cluster with one manager of a release.
func startRelease(t *testing.T, release testcluster.Release) *testcluster.Cluster {
	c := testcluster.Empty(t)
	m := c.Add()
	m.Program = release.Program(t)
	m.Start()
	return c
}

// writeStack writes a Compose file with the service web.
func writeStack(t *testing.T, service string) (file string) {
	file = filepath.Join(t.TempDir(), "stack.yml")
	if err := os.WriteFile(file, []byte("services: {web: "+service+"}"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
