package yamltext

import (
	"encoding/json"
	"strconv"
	"testing"
)

func TestNumbersInYAML(t *testing.T) {
	for number, want := range map[string]string{
		"0":                              "0",
		"-3":                             "-3",
		"18446744073709551615":           "18446744073709551615",
		"123456789012345678901234567890": "123456789012345678901234567890",
		"1.50":                           "1.50",
		"1e3":                            "!!float 1e3",
		"1e999":                          "!!float 1e999",
		`"1"`:                            `"1"`,
	} {
		got, err := FromJSON([]byte(`{"size":` + number + "}"))
		if err != nil || string(got) != "size: "+want+"\n" {
			t.Errorf("%s is printed as %q, %v", number, got, err)
		}
	}
}

// Parsers of YAML 1.1 and 1.2 know other numbers, dates and words than the encoder's own parser.
func TestStringsInYAML(t *testing.T) {
	for _, text := range []string{
		"=", "<<", "yEs", "n", "nULL", ".iNf", "1e999", "e3", "0x52908400098527886E0F7030069857D2E4169EE7", "0o7777777777777777777777777",
		"0b_", "0x_", "-_1", "._", "1,000", "1:30", "1.2.3", "2026-13-45", "2001-12-14 21:59:43.10 -5", "2026-01-02T03:04:05", ":name",
	} {
		quoted := strconv.Quote(text)
		got, err := FromJSON([]byte("{" + quoted + ":" + quoted + "}"))
		if err != nil || string(got) != quoted+": "+quoted+"\n" {
			t.Errorf("%s is printed as %q, %v", quoted, got, err)
		}
	}

	for _, text := range []string{"web", "90s", "nginx:1", "none", "edge", "a=b", "--debug", "./data"} {
		if got, err := FromJSON([]byte(strconv.Quote(text))); err != nil || string(got) != text+"\n" {
			t.Errorf("%s is printed as %q, %v", text, got, err)
		}
	}
}

// The digests of stored releases depend on these forms.
func TestComposeKeepsItsForms(t *testing.T) {
	for value, want := range map[any]string{
		"10.0.0.1":         "10.0.0.1",
		"8080:80":          "8080:80",
		"8080":             `"8080"`,
		"yes":              `"yes"`,
		"a\nb\n":           "|\n  a\n  b",
		"a\n\tb\n":         `"a\n\tb\n"`,
		"\na\n":            `"\na\n"`,
		json.Number("0.5"): "0.5",
	} {
		got, err := Compose(map[string]any{"key": value})
		if err != nil || string(got) != "key: "+want+"\n" {
			t.Errorf("%q is printed as %q, %v", value, got, err)
		}
	}
}
