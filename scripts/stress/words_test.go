package main

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
)

func TestReadVocabularies(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "testdata"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"a_test.go": "package a\nimport \"os\"\nfunc TestOne(t *T) { count(`\"do`); t.Errorf(\"not this\") }\n" +
			`func TestTwo(t *T) { get("GET /services/db?x=1\tweb Name %02d") }`,
		"helper_test.go":   "package a\nfunc TestMain(m *M) { run(\"app\") }",
		"silent_test.go":   "package a\nfunc TestWithoutWords(t *T) {}",
		"testdata/a.txtar": "stdout nor\n! stdout old\nexits 1 rm new\nstdout -count=1 task\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := readVocabularies(dir, []string{"a_test.go", "helper_test.go", "silent_test.go"})
	want := []vocabulary{
		{tests: []string{"TestOne", "TestTwo"}, words: []string{"do", "db", "web"}},
		{words: []string{"old", "rm", "new", "task", "app"}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestDrawReachesEveryWord(t *testing.T) {
	v := vocabulary{words: []string{"web", "web", "old", "db", "task", "cafe", "is", "it", "on", "up", "new"}}
	random, drawn := rand.New(rand.NewPCG(1, 1)), map[string]bool{}
	for range 100 {
		words := v.draw(random)
		distinct := slices.Compact(slices.Sorted(slices.Values(words)))
		if len(distinct) != wordsPerRun || words[0] != "db" && words[0] != "cafe" {
			t.Fatalf("got %q, want %d different words, of which the first can begin an ID", words, wordsPerRun)
		}
		for _, word := range words {
			drawn[word] = true
		}
	}
	if len(drawn) != len(v.words)-1 {
		t.Errorf("only these words were drawn: %v", drawn)
	}
}
