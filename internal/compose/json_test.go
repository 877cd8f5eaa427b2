package compose

import (
	"encoding/json"
	"strings"
	"testing"
)

// Whichever way a .json file is reached, a comment never becomes a part of a value.
func TestJSONFiles(t *testing.T) {
	const start, end = "{\"services\": {\"web\": {\"image\": \"a\",\n\"environment\": {\"A\": 1", "}}}}"
	ways := map[string]string{
		"web.json":    "",
		"include.yml": "include: [web.json]",
		"extends.yml": "services: {web: {extends: {file: web.json, service: web}}}",
	}
	for _, c := range []struct {
		text, warning string
		onlyIfGiven   bool // the file is refused in include and extends
	}{
		{start + "," + end, "web.json:2: JSON does not allow trailing commas", false},
		{start + " // see http://example.com\n" + end, "web.json:2: JSON does not allow comments", true},
		{start + " /* c */" + end, "web.json:2: JSON does not allow comments", true},
		{start + end + " // c", "web.json:2: JSON does not allow comments", true},
	} {
		for file, content := range ways {
			dir := t.TempDir()
			writeFile(t, dir, file, content)
			writeFile(t, dir, "web.json", c.text)
			result, err := Load(t.Context(), Options{Files: []string{file}, Dir: dir, Stack: "s"})
			if c.onlyIfGiven && file != "web.json" {
				if err == nil || !strings.Contains(err.Error(), "web.json:2: YAML would misread this comment") {
					t.Errorf("%q through %s: got the error %v", c.text, file, err)
				}
				continue
			}
			if err != nil {
				t.Fatalf("%q through %s: %v", c.text, file, err)
			}
			env := strings.Join(result.Request.Services[0].Task.GetContainer().Env, " ")
			if env != "A=1" || len(result.Warnings) != 1 || !strings.Contains(result.Warnings[0], c.warning) || result.Strict() != nil {
				t.Errorf("%q through %s: got %q with the warnings %q", c.text, file, env, result.Warnings)
			}
		}
	}
}

func TestJSONEscapes(t *testing.T) {
	for _, c := range []struct {
		written     string
		onlyIfGiven bool // the file is refused in include and extends
	}{
		{`\"\\\b\f\n\r\t\u00e9\u007f\u0085\u2028 é`, false},
		{`\\/ \\ud83d\\ude80`, false},
		{`a\/b\\\/`, true},
		{`\ud83d\ude80 \uD83D\uDE80`, true},
		{"a \u0085 b", true},
		{"a \u2028 b", true},
		{"\u007f\u009f\ufffe", true},
	} {
		var value string
		if err := json.Unmarshal([]byte(`"`+c.written+`"`), &value); err != nil {
			t.Fatal(err)
		}
		text := "{\"services\": {\"web\": {\"image\": \"a\",\n\"environment\": {\"A\": \"" + c.written + `"}}}}`
		dir := t.TempDir()
		writeFile(t, dir, "web.json", text)
		writeFile(t, dir, "web.yml", text)
		writeFile(t, dir, "include.yml", "include: [web.json]")
		for _, file := range []string{"web.json", "web.yml", "-", "include.yml"} {
			result, err := Load(t.Context(), Options{Files: []string{file}, Stdin: strings.NewReader(text), Dir: dir, Stack: "s"})
			switch {
			case c.onlyIfGiven && file == "include.yml":
				if err == nil || !strings.Contains(err.Error(), "web.json:2: YAML would misread a string") {
					t.Errorf("%q through %s: got the error %v", c.written, file, err)
				}
			case err != nil:
				t.Errorf("%q through %s: %v", c.written, file, err)
			case result.Request.Services[0].Task.GetContainer().Env[0] != "A="+value:
				t.Errorf("%q through %s: got %q", c.written, file, result.Request.Services[0].Task.GetContainer().Env)
			}
		}
	}
}

// In YAML, a backslash is an escape only in double quotes.
func TestJSONEscapesInYAML(t *testing.T) {
	result, err := loadText(t, web(`environment: {A: '"a\/b"'}`))
	if err != nil {
		t.Fatal(err)
	}
	if env := result.Request.Services[0].Task.GetContainer().Env; env[0] != `A="a\/b"` {
		t.Errorf("got %q", env)
	}
}
