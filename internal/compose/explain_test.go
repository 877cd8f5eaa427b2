package compose

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestErrorsNameTheFileAndTheLine(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"good.yml": "services:\n  base: {image: x}",
		"type.yml": "services:\n  base:\n    image: x\n    cap_add: 5", "port.yml": web("ports: ['http:80']"),
		"panic.yml": web("secrets: [{source: x, target: 5}]"), "latin.yml": web("user: Zo\xeb"), "inf.yml": web("labels: {a: .nan}"),
		"bad.env": "A=1\nPASSWORD canary!\n", "wide.env": "\xff\xfeA\x00=\x001\x00",
	} {
		writeFile(t, dir, name, content)
	}
	const at, huge = "app.yml: line 4: services.web.", "99999999999999999999"
	for _, c := range []struct{ file, want string }{
		{web("deploy: {replicas: " + huge + "}"), at + "deploy.replicas: " + huge + " is out of range"},
		{web("deploy: {replicas: 9999999999999999999}"), at + "deploy.replicas: 9999999999999999999 is out of range"},
		{web("deploy: {replicas: -1}"), at + "deploy.replicas: -1 is negative"},
		{web("ulimits: {nofile: " + huge + "}"), at + "ulimits.nofile: " + huge + " is out of range"},
		{web("environment: {A: .inf}"), at + "environment.A: the numbers .inf and .nan"},
		{web("command: [echo, 2024-01-01]"), at + "command[1]: the value has the wrong type: a date"},
		{"x-a: 2024-01-01\n" + web("labels: {a: 2024-01-01}", "user: 2024-01-01"), "app.yml: line 6: services.web.user: the value has"},
		{web("user: !!int canary"), at + "user: the value does not have the type"},
		{web("labels: {<<: 5}"), at + "labels: the value of << must be"},
		{web("imagee: x"), at + "imagee: Compose has no such key"},
		{web() + "service: {}", "app.yml: line 5: service: Compose has no such key"},
		{web("deploy:", "  labels:", "    holdfast.rebalance: often"), "app.yml: line 6: services.web.deploy.labels.holdfast.rebalance"},
		{web("depends_on:", "- nobody"), "app.yml: line 5: services.web.depends_on.nobody"},
		{web("hostname: ${A:?}"), "app.yml: line 4: error while interpolating services.web.hostname"},
		{web("restart: a") + "---\nservices: {web: {restart: b}}", "app.yml: line 6: services.web.restart"},
		{web("user: Zo\xeb"), "app.yml: line 4: the text is not valid UTF-8"},
		{web("user: \x01"), "app.yml: line 4: YAML does not allow control characters"},
		{web("user: \x00"), "app.yml: line 4: the input has a zero byte"},

		{web("extends: true"), at + "extends: must be the name of a service"},
		{web("extends: nobody"), at + `extends: service "nobody" not found`},
		{web("extends: web"), at + "extends: circular reference"},
		{web("extends: {file: good.yml}"), at + "extends.service is required"},
		{web("extends: {file: none.yml, service: a}"), at + "extends.file: cannot read none.yml: no such file"},
		{web("extends: {file: good.yml, service: a}"), at + `extends: service "a" not found in good.yml`},
		{web("extends: {file: type.yml, service: base}"), "type.yml: line 4: services.web.cap_add must be a list"},
		{web("cap_add: [A]", "extends: b") + "  b: {cap_add: {a: b}}", "app.yml: line 6: services.b.cap_add and " + at + "cap_add: cannot"},
		{web("depends_on: [b]", "extends: b") + "  b: {depends_on: 5}", "app.yml: line 6: services.b.depends_on and " + at + "depends_on"},

		{"include:\n- good.yml\n- none.yml", "app.yml: line 3: include[1]: cannot read none.yml: no such file"},
		{"include: [app.yml]", "app.yml: line 1: include[0]: include cycle detected"},
		{"include: [{path: 5}]", "app.yml: line 1: include[0].path: "},
		{"include: [type.yml]", "type.yml: line 4: services.base.cap_add must be a list"},
		{"include: [port.yml]", "port.yml: line 4: services.web.ports[0]: "},
		{"include: [panic.yml]", "panic.yml: line 4: services.web.secrets.0.target"},
		{"include: [latin.yml]", "latin.yml: line 4: the text is not valid UTF-8"},
		{"include: [inf.yml]", "inf.yml: line 4: services.web.labels.a: the numbers"},
		{"include: [{path: good.yml, env_file: none.env}]", "app.yml: line 1: include[0].env_file: cannot read none.env"},
		{"include: [{path: good.yml, env_file: bad.env}]", "env file: bad.env: line 2: expected KEY=VALUE"},
		{"include: [{path: good.yml, env_file: wide.env}]", "env file: wide.env: line 1: the env file of an included file must be"},
	} {
		writeFile(t, dir, "app.yml", c.file)
		_, err := Load(t.Context(), Options{Files: []string{"app.yml"}, Dir: dir, Stack: "s"})
		if err == nil {
			t.Errorf("%s: no error", c.file)
			continue
		}
		got := strings.TrimPrefix(strings.ReplaceAll(err.Error(), dir+string(filepath.Separator), ""), "cannot read the Compose file: ")
		if !strings.HasPrefix(got, c.want) || strings.Contains(got, "canary") {
			t.Errorf("%s:\ngot  %s\nwant %s", c.file, got, c.want)
		}
	}
}

func TestPastedText(t *testing.T) {
	for file, want := range map[string]string{
		"```yaml\n" + web() + "```\n": "line 1 has a Markdown code fence",
		"version:\u00a0'3'\n" + web(): "line 1 has a no-break space",
	} {
		if _, err := loadText(t, file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", file, err, want)
		}
	}
}

func TestMisreadEnvFiles(t *testing.T) {
	const latin1 = "# Zo\xeb\nA=Zo\xeb\n"
	for _, c := range []struct {
		file, content, want string
		envFiles            []string
	}{
		{web(), latin1, ".env: line 2: the text is not valid UTF-8", []string{".env"}},
		{"include: [part.yml]", latin1, ".env: line 2: the text is not valid UTF-8", nil},
		{"include: [{path: part.yml, env_file: .env}]", "A=1\rB=2\r", ".env: line 1: the lines end with CR", nil},
	} {
		dir := t.TempDir()
		writeFile(t, dir, "part.yml", web())
		writeFile(t, dir, ".env", c.content)
		o := Options{Files: []string{"-"}, Stdin: strings.NewReader(c.file), Dir: dir, EnvFiles: c.envFiles, Stack: "s"}
		if _, err := Load(t.Context(), o); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v", c.file, err)
		}
	}
}
