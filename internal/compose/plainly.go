package compose

import (
	"regexp"
	"strings"

	"holdfast/internal/cli/yamltext"
)

const (
	// goType matches the name of a Go type that a YAML value can have.
	goType = `(time\.Time|<?nil>?|bool|string|u?int\d*|float\d+|slice|\[\]interface \{\}|map\[[\w {}]+\]interface \{\})`

	wrongType    = "the value has the wrong type: "
	unquotedDate = "a date; put it in quotes to use it as a string"
	notFinite    = "the numbers .inf and .nan are not allowed; put them in quotes"
	notValid     = "not a valid Compose file: "
)

// rewording replaces a part of a message. In the replacement, a Go type between « and » is replaced by its name in YAML.
type rewording struct {
	pattern     *regexp.Regexp
	replacement string
}

func reword(pattern, replacement string) rewording {
	return rewording{regexp.MustCompile(pattern), replacement}
}

// rewordings returns the rewordings in the order in which they are applied.
func rewordings() []rewording {
	return []rewording{
		reword(`\.\[(\d+)\]`, "[$1]"),
		reword(`\.\[\]`, ""),

		// wrong types
		reword(`^'(\[\d+\]\.\w+)' `, "include$1: "),
		reword(`: cannot convert `+goType+` into `, ": cannot convert «$1» into "),
		reword(`^interface conversion: .* is `+goType+`, not .*`, "a value has the wrong type: «$1»"),
		reword(`^interface conversion: .*`, "a value has the wrong type"),
		reword(`expected type '[^']+', got unconvertible type '`+goType+`'.*`, wrongType+"«$1»"),
		reword(`: (?:invalid|unexpected|unexpected value) type `+goType+`(?: for [\w. ]+)?$`, ": "+wrongType+"«$1»"),
		reword(`extra_hosts: `+wrongType+`«map.*`, "extra_hosts: each address must be a string"),
		reword(`unsupported expose value .*`, "must be a string or a mapping"),
		reword("^`include` must be a list, got .*", "include must be a list"),
		reword(`^'(\[\d+\])' expected a map or struct, got .*`, "include$1 must be a string or a mapping"),
		reword(`^cannot override (\S+)$`, "$1: cannot merge values of different types; check its type in each definition"),
		reword(`^(non-string key .*?): time\.Date\(.*`, "$1: "+unquotedDate),
		reword(`json: unsupported value: (?:[+-]Inf|NaN)`, notFinite),

		// the schema, which names only one of the allowed types
		reword(`\.(command|entrypoint) must be a null$`, ".$1 must be a string or a list"),
		reword(`^(validating .*: ) additional properties '([^']+)'.* not allowed$`, "$1$2: Compose has no such key"),
		reword(`must be a array`, "must be a list"),
		reword(`must be a integer`, "must be an integer"),

		// strings that cannot be parsed
		reword(`^error while interpolating (\S+): failed to cast to expected type: `, "$1: "),
		reword(`strconv\.\w+: parsing (".*"): value out of range`, "$1 is out of range"),
		reword(`\.mode: strconv\.\w+: parsing (".*"): invalid syntax`, ".mode: $1 is not a file mode such as 0444"),
		reword(`strconv\.ParseFloat: parsing (".*"): invalid syntax`, "$1 is not a number"),
		reword(`strconv\.\w+: parsing (".*"): invalid syntax`, "$1 is not an integer"),
		reword(`cannot parse value as 'uint\d*': \S+ overflows uint`, "must not be negative"),
		reword(`cannot parse value as '\w+': `, ""),
		reword(`time: (?:invalid|missing unit in|unknown unit ".*" in) duration (".*")`, "$1 is not a duration such as 30s or 1m30s"),
		reword(`invalid size: '(.*)'`, `"$1" is not a size such as 512m or 1g`),

		// YAML syntax; the line after "construct errors" is that of the document
		reword(`yaml: construct errors:$`, "invalid YAML:"),
		reword(`^line \d+: (?:yaml: |(line \d+: ))`, "$1"),
		reword(`^(failed to parse .*?): yaml: `, "$1: invalid YAML: "),
	}
}

// plainly rewords one line of an error of compose-go, so that it speaks of YAML and not of Go's types and functions.
func plainly(line string) string {
	for _, r := range rewordings() {
		line = r.pattern.ReplaceAllString(line, r.replacement)
	}
	return regexp.MustCompile(`«[^»]*»`).ReplaceAllStringFunc(yamltext.WithSyntax(line), yamlType)
}

// withExtendsKey rewords an error about extends, so that it begins with the key as other errors do.
func withExtendsKey(text string) string {
	for _, r := range []rewording{
		reword(`^cannot extend service "(.*?)" in .*: service "" not found$`,
			"services.$1.extends: must be the name of a service, or a mapping with the keys service and file"),
		reword(`^cannot extend service "(.*?)" in .*?: (service ".*" not found.*)`, "services.$1.extends: $2"),
		reword(`^cannot extend service "(.*?)" in `, "services.$1.extends: "),
		reword(`^extends\.(.*)\.service is required$`, "services.$1.extends.service is required"),
		reword(`^Circular reference: (\S+) in `, "services.$1.extends: circular reference: $1 in "),
	} {
		text = r.pattern.ReplaceAllString(text, r.replacement)
	}
	return text
}

// yamlType returns the name in YAML of a Go type between « and ». It returns other text unchanged.
func yamlType(marked string) string {
	switch name := strings.Trim(marked, "«<>»"); {
	case name == "time.Time":
		return unquotedDate
	case name == "nil":
		return "null"
	case name == "bool":
		return "a boolean"
	case name == "string":
		return "a string"
	case name == "slice", name == "[]interface {}":
		return "a list"
	case strings.HasPrefix(name, "map["):
		return "a mapping"
	case strings.HasPrefix(name, "int"), strings.HasPrefix(name, "uint"), strings.HasPrefix(name, "float"):
		return "a number"
	}
	return marked
}
