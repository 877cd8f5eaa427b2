package jsonvalue_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"holdfast/internal/wire/jsonvalue"
)

// fileCases has texts with what CleanFile makes of them: the text without spaces and the warnings, or the line of the error.
func fileCases() map[string]string {
	return map[string]string{
		`{"a": 1}`:                         `{"a":1}`,
		`["#", "//", "/*", ",]", "\"#"]`:   `["#","//","/*",",]","\"#"]`,
		`["\\"] // c`:                      `["\\"] 1:comments`,
		"[1, // \"\n2 // '\n/* a\n*/]// c": `[1,2] 1:comments`,
		"{\"a\": [\n1,],\n}":               `{"a":[1]} 2:trailing commas`,
		"[1,\n// c\n]":                     `[1] 1:trailing commas`,
		"{}\n[]":                           `{}[]`,
		"{}\n[] // c":                      "error in line 2",
		"[1,\n# c\n2]":                     "error in line 2",
		"---\n{}":                          "error in line 1",
		"[80\n443,]":                       "error in line 2",
		"[1/**/2]":                         "error in line 1",
		"/*\n*/ [,]":                       "error in line 2",
		"[1,,]":                            "error in line 1",
		`{"a":,}`:                          "error in line 1",
		`{"a",}`:                           "error in line 1",
		"{},":                              "error in line 1",
		"{} /* c":                          "error in line 1",
		"{} /*/":                           "error in line 1",
		"[1,\n---\n2]":                     "error in line 2",
		"---{}":                            "error in line 1",
		" ---\n{}":                         "error in line 1",
		`{"a": True}`:                      "error in line 1",
		`{"url": http://example.com}`:      "error in line 1",
		"{\"color\": #fff,\n\"size\": 1}":  "error in line 1",
	}
}

func TestCleanFile(t *testing.T) {
	warning := regexp.MustCompile(`^f\.JSON:(\d+): JSON does not allow ([^;]+);.*`)
	failure := regexp.MustCompile(`^f\.JSON:(\d+): the file is not valid JSON: .*`)
	for text, want := range fileCases() {
		cleaned, warnings, err := jsonvalue.CleanFile("f.JSON", text)
		got := strings.Join(strings.Fields(cleaned), "")
		for _, w := range warnings {
			got += warning.ReplaceAllString(w, " $1:$2")
		}
		if err != nil {
			got = failure.ReplaceAllString(err.Error(), "error in line $1")
		}
		if got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
		if same, warnings, err := jsonvalue.CleanFile("f.yml", text); same != text || warnings != nil || err != nil {
			t.Errorf("%q as YAML gives %q, %q, %v", text, same, warnings, err)
		}
	}
}

// decorated draws a JSON value. It returns the value plainly, and with trailing commas and some of the gaps between its tokens.
func decorated(t *rapid.T, gaps []string, depth int) (plain, written string) {
	gap := func() string { return rapid.SampledFrom(gaps).Draw(t, "gap") }
	text := func(prefix string) string {
		quoted, _ := json.Marshal(prefix + rapid.StringOf(rapid.RuneFrom([]rune("#/*,]}\"\\- \né"))).Draw(t, "text")) // a string is valid
		return string(quoted)
	}
	brackets := rapid.SampledFrom([]string{"", "[]", "{}"}).Draw(t, "brackets")
	if brackets == "" || depth == 0 {
		plain = rapid.SampledFrom([]string{text(""), "-1", "true", "null"}).Draw(t, "scalar")
		return plain, gap() + plain + gap()
	}
	var plains, writtens []string
	for i := range rapid.IntRange(0, 3).Draw(t, "length") {
		key := ""
		if brackets == "{}" {
			key = text(fmt.Sprint(i)) + ": "
		}
		p, w := decorated(t, gaps, depth-1)
		plains, writtens = append(plains, key+p), append(writtens, gap()+key+w)
	}
	if len(plains) > 0 && rapid.Bool().Draw(t, "trailing comma") {
		writtens = append(writtens, gap())
	}
	return brackets[:1] + strings.Join(plains, ",") + brackets[1:], brackets[:1] + strings.Join(writtens, ",") + brackets[1:] + gap()
}

func TestCleanFileKeepsTheValue(t *testing.T) {
	gaps := []string{"", " ", "\n", "// */ [\n", "/* \" # //\n, */", "/**/"}
	rapid.Check(t, func(t *rapid.T) {
		plain, written := decorated(t, gaps, 3)
		cleaned, _, err := jsonvalue.CleanFile("f.json", written)
		if err != nil || !jsonvalue.Same(jsonvalue.Wrap([]byte(cleaned)), jsonvalue.Wrap([]byte(plain))) {
			t.Fatalf("%q gives %q and %v, want %s", written, cleaned, err, plain)
		}
	})
}

// Valid JSON stays as it is. In any other text that is accepted, bytes only turn into spaces, and never without a warning.
func FuzzCleanFile(f *testing.F) {
	for text := range fileCases() {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		cleaned, warnings, err := jsonvalue.CleanFile("f.json", text)
		if json.Valid([]byte(text)) && strings.ToValidUTF8(text, "") == text && (cleaned != text || warnings != nil) {
			t.Fatalf("%q gives %q, %q, %v", text, cleaned, warnings, err)
		}
		if err != nil {
			return
		}
		if len(cleaned) != len(text) || cleaned != text && warnings == nil {
			t.Fatalf("%q gives %q and the warnings %q", text, cleaned, warnings)
		}
		for i := range len(text) {
			if cleaned[i] != text[i] && (cleaned[i] != ' ' || text[i] == '\n') {
				t.Fatalf("%q gives %q", text, cleaned)
			}
		}
	})
}
