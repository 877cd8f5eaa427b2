package compose

import (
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
		{"---\n" + start + end, `web.json:1: JSON does not allow "---"`, false},
		{start + "," + end, "web.json:2: JSON does not allow trailing commas", false},
		{start + " # see http://example.com\n" + end, "web.json:2: JSON does not allow comments", false},
		{"# http://example.com\n" + strings.Replace(start, "\n", "", 1) + " // c\n" + end, "web.json:1: JSON does not allow comments", true},
		{start + " /* c */" + end, "web.json:2: JSON does not allow comments", true},
		{start + "#c\n" + end, "web.json:2: JSON does not allow comments", true},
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
