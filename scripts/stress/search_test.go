package main

import (
	"slices"
	"testing"
)

func TestTrials(t *testing.T) {
	p := testPackage{path: "example/a", vocabularies: []vocabulary{
		{tests: []string{"TestOne", "TestTwo"}, words: []string{"db"}},
		{tests: []string{"TestThree"}, words: []string{"web"}},
		{words: []string{"old"}},
	}}
	const stress = "make stress PACKAGES=example/a "
	for _, c := range []struct {
		selection selection
		want      []string
	}{
		{selection{search: searchLoad}, []string{"SEARCH=load SEED=7"}},
		{selection{search: searchDelays, pattern: "One$"}, []string{"SEARCH=delays SEED=7 RUN='One$$'"}},
		{selection{search: searchIDs, words: []string{"do", "app"}}, []string{"SEARCH=ids SEED=7 WORDS=do,app"}},
		{selection{search: searchIDs}, []string{
			`SEARCH=ids SEED=7 WORDS=db RUN='^(TestOne|TestTwo)\b'`,
			`SEARCH=ids SEED=7 WORDS=web RUN='^(TestThree)\b'`,
			`SEARCH=ids SEED=7 WORDS=old`,
		}},
		{selection{search: searchIDs, pattern: "Two/part"}, []string{
			`SEARCH=ids SEED=7 WORDS=db RUN='^(TestTwo)\b/part'`,
			`SEARCH=ids SEED=7 WORDS=old RUN='Two/part'`,
		}},
	} {
		c.selection.seed = 7
		trials := c.selection.trials(p, c.selection.search)
		if !slices.EqualFunc(trials, c.want, func(got trial, want string) bool { return got.command() == stress+want }) {
			t.Errorf("%+v: got %+v, want %q", c.selection, trials, c.want)
		}
	}
}

// The command in a log passes the selection of the failed trial to a new session.
func TestSelectionOfATrialRepeatsIt(t *testing.T) {
	p := testPackage{vocabularies: []vocabulary{{tests: []string{"TestOne"}, words: []string{"db", "web", "old"}}}}
	invocation := func(t trial) []string { return append(t.environment(), t.arguments()...) }
	for _, chosen := range (selection{}).searches() {
		first := selection{}.trials(p, chosen)[0]
		again := first.trials(p, first.search)
		if len(again) != 1 || !slices.Equal(invocation(again[0]), invocation(first)) {
			t.Errorf("%+v is repeated as %+v", first, again)
		}
	}
}

func TestValidateRefusesBadSelections(t *testing.T) {
	for _, s := range []selection{{search: "other"}, {words: []string{"Web"}}, {words: []string{"longer"}}, {pattern: "("}} {
		if s.validate() == nil {
			t.Errorf("%+v is accepted", s)
		}
	}
}
