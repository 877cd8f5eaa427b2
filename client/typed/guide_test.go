package typed_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/client/typed"
	"holdfast/errkind"
)

type Database struct{}

func TestGuideOnOwners(t *testing.T) {
	withSimulatedManager(t, func(t *testing.T, f *fixture) {
		ctx, tenants := f.ctx, f.open("tenant")
		check(t, tenants.Create(ctx, item{Name: "acme"}))
		databases, opening := typed.Open[Database](ctx, f.c, "database")
		check(t, opening)

		err := databases.Create(ctx, typed.Item[Database]{Name: "shop", Owner: "tenant/acme", Finalizers: []string{"cloud"}})
		check(t, err)
		err = tenants.Delete(ctx, "acme") // both items stay, and get a DeletedAt
		check(t, err)
		time.Sleep(time.Second) // of the bubble's clock
		shop, err := databases.Get(ctx, "shop")
		check(t, err)
		want(t, shop.DeletedAt.IsZero(), false)

		err = databases.Release(ctx, shop, "cloud") // after your cleanup; now both go
		check(t, err)
		time.Sleep(time.Second)
		_, err = tenants.Get(ctx, "acme")
		wantError(t, err, errkind.NotFound, "acme")
	})
}

// These sections of the manual show fragments of programs. Each of their lines must be in a test that runs it.
func TestGuideShowsTestedCode(t *testing.T) {
	read := func(name string) string {
		data, err := os.ReadFile(name)
		check(t, err)
		return string(data)
	}

	page := "\n" + read("../../README.md") + read("../../docs/program/store.md")
	for heading, test := range map[string]string{
		"# Holdfast": "readme_test.go", "## Owners and finalizers": "guide_test.go", "### Schema versions": "rewrite_test.go",
		"### Reading several items": "many_test.go",
	} {
		block := regexp.MustCompile("(?s)\n" + heading + "\n.*?```go\n(.*?)```").FindStringSubmatch(page)
		if block == nil {
			t.Fatalf("the guide has no code below %q", heading)
		}

		code := read(test)
		for line := range strings.Lines(block[1]) {
			if !strings.Contains(code, line) {
				t.Errorf("%s lacks this line of the guide: %s", test, line)
			}
		}
	}
}
