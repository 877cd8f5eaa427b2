package compose

import (
	"strings"
	"testing"
	"text/template"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/testsupport/manualtest"
)

// keySection is a row in the table of supported keys.
type keySection struct {
	Path string
	Keys []string
}

// keySections returns a row for k, followed by the rows for the keys below it.
func keySections(k keys, path string) (all []keySection) {
	own := keySection{Path: path}
	for _, key := range sortedKeys(k) {
		if key != anyKey && key != types.SecretConfigXValue { // users write neither of these
			own.Keys = append(own.Keys, key)
		}
		all = append(all, keySections(k[key], strings.TrimPrefix(path+"."+key, "."))...)
	}
	if path == "" || len(own.Keys) == 0 {
		return all
	}
	return append([]keySection{own}, all...)
}

func TestReference(t *testing.T) {
	labels := servicelabel.Descriptions()
	for _, d := range labels {
		if d.Value == "" {
			t.Errorf("the label %s has no description", d.Label)
		}
	}
	const name = "compose-keys.md.tmpl"
	page := template.Must(template.New(name).Funcs(template.FuncMap{"join": strings.Join}).ParseFiles("testdata/" + name))
	var b strings.Builder
	if err := page.Execute(&b, map[string]any{"Sections": keySections(supportedKeys(), ""), "Labels": labels}); err != nil {
		t.Fatal(err)
	}
	manualtest.CheckText(t, b.String(), "../../docs/reference/compose-keys.md")
}
