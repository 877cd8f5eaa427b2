package compat

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// Compare fails the test unless contents, as JSON, has every value that the fixture's release read from it. Added fields are
// fine. While a release is recorded, Compare writes the expected contents of its new fixtures; it never replaces any.
func (f Fixture) Compare(t testing.TB, contents any) {
	t.Helper()
	file := f.path + ".json.gz"
	if _, err := os.Stat(file); Recording() && errors.Is(err, fs.ErrNotExist) {
		if err := writeContents(file, contents); err != nil {
			t.Fatal(err)
		}
	}
	var released json.RawMessage
	if err := readGzip(file, func(r io.Reader) error { return json.NewDecoder(r).Decode(&released) }); err != nil {
		t.Fatal(err)
	}
	Includes(t, contents, released)
}

// Includes fails the test unless got, as JSON, has every value of want. Objects may have more keys; arrays must be equally long.
func Includes(t testing.TB, got, want any) {
	t.Helper()
	const shown = 10
	if all := differences("", asJSON(t, got), asJSON(t, want)); len(all) > 0 {
		t.Errorf("%d stored values are lost or changed:\n%s", len(all), strings.Join(all[:min(len(all), shown)], "\n"))
	}
}

func asJSON(t testing.TB, value any) (decoded any) {
	t.Helper()
	data, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber() // a float64 would round raft IDs
	if err := decoder.Decode(&decoded); err != nil {
		t.Fatal(err)
	}
	return decoded
}

func differences(path string, got, want any) (all []string) {
	switch want := want.(type) {
	case map[string]any:
		object, ok := got.(map[string]any)
		if !ok {
			return []string{path + " is missing"}
		}
		for _, key := range slices.Sorted(maps.Keys(want)) {
			all = append(all, differences(path+"."+key, object[key], want[key])...)
		}
	case []any:
		array, ok := got.([]any)
		if !ok || len(array) != len(want) {
			return []string{fmt.Sprintf("%s has %d items, want %d", path, len(array), len(want))}
		}
		for i := range want {
			all = append(all, differences(fmt.Sprintf("%s[%d]", path, i), array[i], want[i])...)
		}
	default:
		if got != want {
			return []string{fmt.Sprintf("%s is %v, want %v", path, got, want)}
		}
	}
	return all
}

func writeContents(file string, contents any) error {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "\t")
	if err := errors.Join(encoder.Encode(contents), w.Close()); err != nil {
		return err
	}
	return os.WriteFile(file, packed.Bytes(), 0o644)
}
