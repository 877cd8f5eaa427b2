package secretenv

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"text/template"

	"holdfast/api"
)

func containerWith(env ...string) *api.ContainerSpec {
	file := &api.SecretReference_File{File: &api.FileTarget{Name: "key"}}
	return &api.ContainerSpec{Env: env, Secrets: []*api.SecretReference{{SecretID: "id", SecretName: "db-key", Target: file}}}
}

func holding(spec api.SecretSpec) func(string) *api.Secret {
	return func(string) *api.Secret { return &api.Secret{Spec: spec} }
}

// onEngine returns the entry that a container gets.
func onEngine(t *testing.T, entry string) string {
	t.Helper()
	name, value, _ := strings.Cut(entry, "=")
	parsed, err := template.New("").Parse(value)
	if err != nil {
		t.Fatalf("an engine cannot parse %q: %v", entry, err)
	}

	var out strings.Builder
	if err := parsed.Execute(&out, nil); err != nil {
		t.Fatalf("an engine cannot expand %q: %v", entry, err)
	}
	return name + "=" + out.String()
}

func TestExpand(t *testing.T) {
	for name, c := range map[string]struct{ entry, data, want string }{
		"the whole value":             {Entry("A", "key"), "sesame", "A=sesame"},
		"a part of a URL":             {`A=db://u:{{ secret "key" }}@h`, "p=q", "A=db://u:p=q@h"},
		"a raw string, twice":         {"A={{secret `key`}}{{secret `key`}}", "x", "A=xx"},
		"one newline is dropped":      {Entry("A", "key"), "a\nb\n\n", "A=a\nb\n"},
		"so is that of Windows":       {Entry("A", "key"), "a\r\n", "A=a"},
		"so is a byte order mark":     {Entry("A", "key"), "\uFEFFa\r\n", "A=a"},
		"spaces stay":                 {Entry("A", "key"), " a\r", "A= a\r"},
		"a template stays text":       {Entry("A", "key"), `{{.Task.ID}} {{secret "key"}} "\`, `A={{.Task.ID}} {{secret "key"}} "\`},
		"braces meet across the edge": {`A={{secret "key"}}{x}}`, "{", "A={{x}}"},
		"an escaped brace beside it":  {`A={{"{{"}}{{secret "key"}}`, "x", "A={{x"},
		"an escaped action is text":   {`A={{"{{"}}secret "key"}}`, "x", `A={{secret "key"}}`},
		"a quoted action is text":     {"A={{`{{secret \"key\"}}`}}", "x", `A={{secret "key"}}`},
		"the largest value":           {Entry("A", "key"), strings.Repeat("x", 128<<10-3), "A=" + strings.Repeat("x", 128<<10-3)},
	} {
		container := containerWith("B=1", c.entry)
		env, err := Expand(container, holding(api.SecretSpec{Data: []byte(c.data)}))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got := onEngine(t, env[1]); got != c.want || env[0] != "B=1" || container.Env[1] != c.entry {
			t.Errorf("%s: the container gets %.100q, want %.100q; the spec has %.100q", name, got, c.want, container.Env)
		}
	}
}

func TestErrorsQuoteNoValue(t *testing.T) {
	const planted = "hunter2"
	large := bytes.Repeat([]byte(planted), 100<<10/len(planted))

	for want, c := range map[string]struct {
		env  []string
		spec api.SecretSpec
	}{
		`target "other", which the service does not have`:       {env: []string{Entry("A", "other")}},
		"db-key cannot be the variable A, because it has a NUL": {spec: api.SecretSpec{Data: []byte(planted + "\x00")}},
		"or is not UTF-8":      {spec: api.SecretSpec{Data: []byte(planted + "\xff")}},
		"a driver provides":    {spec: api.SecretSpec{Driver: &api.Driver{Name: "vault"}}},
		"it is a template":     {spec: api.SecretSpec{Data: []byte(planted), Templating: &api.Driver{Name: "golang"}}},
		"the limit of 128 KiB": {spec: api.SecretSpec{Data: []byte(planted + strings.Repeat("x", 128<<10-2-len(planted)))}},
		"512 KiB together":     {env: slices.Repeat([]string{Entry("A", "key")}, 6), spec: api.SecretSpec{Data: large}},
		"without NUL bytes":    {env: []string{Entry("A", "key") + `{{"\x00"}}`}, spec: api.SecretSpec{Data: []byte(planted)}},
	} {
		if c.env == nil {
			c.env = []string{Entry("A", "key")}
		}
		_, err := Expand(containerWith(c.env...), holding(c.spec))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), planted) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestOtherActionsAreLeftToValidation(t *testing.T) {
	for _, value := range []string{
		`{{secret "key" | urlquery}}`, `{{secret "key"}}{{.Task.Slot}}`, `{{if true}}{{secret "key"}}{{end}}`, `{{secret key}}`,
		`{{secret 'k'}}`, `{{secret "key"`, `{{/* {{secret "key"}} */}}`, `secret {{"key"}}`,
	} {
		if found := Of(containerWith("A=" + value)); len(found) > 0 {
			t.Errorf("%s counts as %v", value, found)
		}
	}
}

// Whatever the template and the secret are, an engine can expand what it gets, and so has no reason to quote it.
func FuzzExpand(f *testing.F) {
	f.Add(`{{secret "key"}}`, "{{")
	f.Add(`{ {{"{"}}{{secret "key"}}}}`, "{ \"`\n")
	f.Fuzz(func(t *testing.T, value, data string) {
		container := containerWith("A=" + value)
		variables := Of(container)
		env, err := Expand(container, holding(api.SecretSpec{Data: []byte(data)}))
		if len(variables) == 0 || err != nil {
			return
		}

		got, want := onEngine(t, env[0]), withoutFinalNewline(data)
		if !strings.Contains(got, want) || (variables[0].OnlyTarget() != "" && got != "A="+want) {
			t.Errorf("the container gets %q for the secret %q", got, data)
		}
	})
}

func TestNames(t *testing.T) {
	secret := Entry("A", "key")
	for name, c := range map[string]struct {
		env     []string
		refusal string
	}{
		"an empty name":           {[]string{Entry("", "key")}, "has no name"},
		"only a secret":           {[]string{`{{secret "key"}}`}, "has no name"},
		"a secret as the name":    {[]string{`{{secret "key"}}=1`}, "has no name"},
		"a value before a secret": {[]string{"A=1", secret}, "both a secret and another value"},
		"a value after a secret":  {[]string{secret, "B=1", "A="}, "both a secret and another value"},
		"unset after a secret":    {[]string{secret, "A"}, "both a secret and another value"},
		"the same secret twice":   {[]string{secret, secret}, ""},
		"two plain values":        {[]string{secret, "B=1", "B=2"}, ""},
	} {
		container := containerWith(c.env...)
		_, err := Expand(container, holding(api.SecretSpec{Data: []byte("sesame")}))
		if err == nil {
			err = CheckNames(container)
		}
		if isRefused := err != nil; isRefused != (c.refusal != "") || (isRefused && !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
