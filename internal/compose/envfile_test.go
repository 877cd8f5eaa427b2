package compose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// dockerEnvFiles are env files, and the variables that `docker stack deploy` 29.10 reads from them
// if the environment is SET='env $x' and A=a. If it rejects a file, bad is part of our error.
var dockerEnvFiles = []struct {
	name, file string
	want       []string
	bad        string
}{
	{name: "bcrypt hash", file: "H=$2y$05$abc", want: []string{"H=$2y$05$abc"}},
	{name: "dollars", file: "P=pa$$word\nV=${A}$A", want: []string{"P=pa$$word", "V=${A}$A"}},
	{name: "quotes", file: "Q=\"quoted\"\nS='single'\nX=\"a\nY=b\"", want: []string{`Q="quoted"`, "S='single'", `X="a`, `Y=b"`}},
	{name: "backslashes", file: `B=a\nb\$`, want: []string{`B=a\nb\$`}},
	{name: "comments", file: "K=a #b\nL=#x\n #c\n\t# d\n#e\nM=c#", want: []string{"K=a #b", "L=#x", "M=c#"}},
	{name: "white space", file: "  K=1\n\tL= x \nM=\t\n \n\n\u2003N=1", want: []string{"K=1", "L= x ", "M=\t", "N=1"}},
	{name: "byte order mark", file: "\uFEFFK=1\nL=\uFEFFx", want: []string{"K=1", "L=\uFEFFx"}},
	{name: "byte order mark before a comment", file: "\uFEFF#K=1"},
	{name: "carriage returns", file: "K=1\r\n\r\nL=2\r\nSET\r\nM=1\rN=2\r", want: []string{"K=1", "L=2", "M=1\rN=2", "SET=env $x"}},
	{name: "no value", file: "SET\nUNSET", want: []string{"SET=env $x"}},
	{name: "empty value", file: "SET=\nUNSET=", want: []string{"SET=env $x", "UNSET="}},
	{name: "value that the environment has too", file: "SET=file", want: []string{"SET=file"}},
	{name: "= in a value", file: "K=a=b==", want: []string{"K=a=b=="}},
	{name: "odd keys", file: "a.b-c=1\n1A=2\né=3\nK\"=4\nK:v=5\n$A=6\n[x]=7\nN\u00a0=8", want: []string{
		"$A=6", "1A=2", "K\"=4", "K:v=5", "N\u00a0=8", "[x]=7", "a.b-c=1", "é=3",
	}},
	{name: "one key twice", file: "K=1\nK=2", want: []string{"K=2"}},
	{name: "empty file"},
	{name: "export", file: "export K=canary", bad: "line 1: expected KEY=VALUE"},
	{name: "space after the key", file: "K =canary", bad: "line 1: expected KEY=VALUE"},
	{name: "tab in the key", file: "K\tL=canary", bad: "line 1: expected KEY=VALUE"},
	{name: "space and no value", file: "SET ", bad: "line 1: expected KEY=VALUE"},
	{name: "YAML", file: "K: canary", bad: "line 1: expected KEY=VALUE"},
	{name: "no key", file: "K=1\n=canary", bad: "line 2: expected KEY=VALUE"},
	{name: "not UTF-8", file: "K=1\nL=canary\xff", bad: "line 2: invalid UTF-8"},
}

func TestRawEnvFileLikeDocker(t *testing.T) {
	for _, test := range dockerEnvFiles {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			writeFile(t, dir, "f.env", test.file)
			env, err := serviceEnv(t, dir, "env_file: [{path: f.env, format: raw}]")
			if test.bad != "" {
				if err == nil || !strings.Contains(err.Error(), "f.env: "+test.bad) || strings.Contains(err.Error(), "canary") {
					t.Errorf("error %v, want %s", err, test.bad)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, env); diff != "" {
				t.Errorf("(-docker +got):\n%s", diff)
			}
		})
	}
}

func TestEnvFileLosesQuotesAndComments(t *testing.T) {
	for file, want := range map[string]string{
		`K="a b"`:                     "K=a b",
		`K='a "b" $c' # d`:            `K=a "b" $c`,
		`K= "a # b"`:                  "K=a # b",
		"K=a b \t# c":                 "K=a b",
		"K=#a\nL=b#":                  "K=#a|L=b#",
		"K= # a":                      "K=",
		`K=""`:                        "K=",
		`K=$2y$05$abc`:                "K=$2y$05$abc",
		`K="a\nb \"c\""`:              `K=a\nb "c"`,
		`K="C:\data\"`:                `K=C:\data\`,
		`K="-Da" -Db`:                 `K="-Da" -Db`,
		`K=it's`:                      "K=it's",
		"K=\"a\n\n # b\nc=\"\nL=1":    "K=a\n\n # b\nc=|L=1",
		"\uFEFFK='a\r\nb'\r\nL=1\r\n": "K=a\nb|L=1",
		"L=1\nK=\"canary":             "line 2: a quote is not closed",
		"K=\"canary\nL=\"b\"":         "line 1: a quote is not closed",
	} {
		dir := t.TempDir()
		writeFile(t, dir, "f.env", file)
		env, err := serviceEnv(t, dir, "env_file: f.env")
		isRefused := err != nil && strings.Contains(err.Error(), want) && !strings.Contains(err.Error(), "canary")
		if !isRefused && (err != nil || strings.Join(env, "|") != want) {
			t.Errorf("%q: got %q, %v, want %q", file, env, err, want)
		}
	}
}

// The environment of a service takes precedence over its env files, and a later file over an earlier one.
func TestEnvFileOrder(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "f.env", "K=f\nL=f\nM=f\nSET=f")
	writeFile(t, dir, "g.env", "L=g\nN=g\nSET\nUNSET")
	for _, test := range []struct {
		keys string
		want []string
	}{
		{"env_file: [f.env, g.env]", []string{"K=f", "L=g", "M=f", "N=g", "SET=env $x"}},
		{"env_file: [f.env, g.env]\n    environment: {K: , M: e, SET: , UNSET: }", []string{"K", "L=g", "M=e", "N=g", "SET=env $x", "UNSET"}},
		{"env_file: [g.env, f.env]", []string{"K=f", "L=f", "M=f", "N=g", "SET=f"}},
		{"env_file: f.env\n    environment: {SET: '', K: ''}", []string{"K=", "L=f", "M=f", "SET="}},
		// Docker's stacks do not support these keys.
		{"env_file: [{path: g.env, format: raw}, {path: none.env, required: false}]", []string{"L=g", "N=g", "SET=env $x"}},
	} {
		env, err := serviceEnv(t, dir, test.keys)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(test.want, env); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.keys, diff)
		}
	}
}

// serviceEnv returns the variables of a service with the given keys, and checks its effective file.
func serviceEnv(t *testing.T, dir, keys string) ([]string, error) {
	t.Helper()
	o := Options{
		Files: []string{"-"}, Stdin: strings.NewReader("services:\n  web:\n    image: x\n    " + keys), Dir: dir,
		Env: []string{"SET=env $x", "A=a"}, Stack: "s",
	}
	result, err := Load(t.Context(), o)
	if err != nil {
		return nil, err
	}
	sameAgain(t, o, result)
	return result.Request.Services[0].Task.GetContainer().Env, nil
}

func TestLabelFileIsLiteral(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "my.labels", "auth=me:$2y$05$abc\nrule=Host(`a`) && Path(\"/\") # b\nown=file\n")
	result, err := Load(t.Context(), Options{
		Files: []string{"-"}, Stdin: strings.NewReader(web("label_file: my.labels", "labels: {own: key}")), Dir: dir, Stack: "s",
	})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"auth": "me:$2y$05$abc", "rule": "Host(`a`) && Path(\"/\") # b", "own": "key", labelStack: "s",
	}
	if diff := cmp.Diff(want, result.Request.Services[0].Task.GetContainer().Labels); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// A command that is written as one string is split into the same words as by `docker stack deploy`.
func TestCommandLikeDocker(t *testing.T) {
	for text, want := range map[string][]string{
		"get http://x/?a=1&b=2":   {"get", "http://x/?a=1&b=2"},
		"a; b | c > d 2>&1 < e":   {"a;", "b", "|", "c", ">", "d", "2>&1", "<", "e"},
		"a (b) `c` $(d) $e":       {"a", "(b)", "`c`", "$(d)", "$e"},
		`a "b  c" 'd "e' f\ g ""`: {"a", "b  c", `d "e`, "f g", ""},
		`a\nb "c\nd\"" 'e\f'`:     {"anb", `cnd"`, `e\f`},
		"a #b c\nd#e\tf":          {"a", "d#e", "f"},
		"a='b'c":                  {"a=bc"},
		"":                        {},
	} {
		result, err := loadText(t, web(fmt.Sprintf("command: %q", strings.ReplaceAll(text, "$", "$$"))))
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		got := result.Request.Services[0].Task.GetContainer().Args
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q (-docker +got):\n%s", text, diff)
		}
	}
}
