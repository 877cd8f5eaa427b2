// Package values parses the values of command-line flags in the syntax of the docker CLI: ports, mounts, references to
// secrets and configs, networks, sizes and labels. Errors describe the value; the caller adds the name of the flag.
//
//	ports, err := values.ParsePorts("8080:80/tcp")
package values

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Pair is a key with its value, such as a label.
type Pair struct{ Key, Value string }

// ParsePair parses KEY or KEY=VALUE.
func ParsePair(s string) (Pair, error) {
	key, value, _ := strings.Cut(s, "=")
	if key == "" {
		return Pair{}, fmt.Errorf("%q is neither KEY nor KEY=VALUE", s)
	}
	return Pair{key, value}, nil
}

// EditLabels removes the keys in remove, then adds or replaces those in set, and returns the result. It modifies labels
// unless that is nil.
func EditLabels(labels map[string]string, remove []string, set map[string]string) map[string]string {
	for _, k := range remove {
		delete(labels, k)
	}
	if labels == nil {
		return maps.Clone(set)
	}
	maps.Copy(labels, set)
	return labels
}

// ParseLabels parses a list of KEY or KEY=VALUE. If a key is given twice, the last one wins.
func ParseLabels(list []string) (map[string]string, error) {
	var labels map[string]string
	for _, s := range list {
		p, err := ParsePair(s)
		if err != nil {
			return nil, err
		}
		if labels == nil {
			labels = make(map[string]string)
		}
		labels[p.Key] = p.Value
	}
	return labels, nil
}

// ParseEnv parses a list of KEY=VALUE. KEY alone gets its value from lookup. If it has none there it is kept without a
// value, which removes the variable that the image sets.
func ParseEnv(list []string, lookup func(string) (string, bool)) ([]string, error) {
	var env []string
	for _, s := range list {
		key, _, hasValue := strings.Cut(s, "=")
		if key == "" {
			return nil, fmt.Errorf("%q is neither KEY nor KEY=VALUE", s)
		}
		if value, ok := lookup(key); ok && !hasValue {
			s = key + "=" + value
		}
		env = append(env, s)
	}
	return env, nil
}

// nanosPerCPU converts to the unit of the API, a billionth of a CPU.
const nanosPerCPU = 1_000_000_000

// ParseCPUs parses a number of CPUs, such as 0.5, and returns it in billionths.
func ParseCPUs(s string) (int64, error) {
	r, ok := new(big.Rat).SetString(s)
	if !ok || strings.ContainsAny(s, "/eExX_") || r.Sign() < 0 {
		return 0, fmt.Errorf("%q is not a number of CPUs", s)
	}
	r.Mul(r, big.NewRat(nanosPerCPU, 1))
	if !r.IsInt() {
		return 0, fmt.Errorf("%q is too precise: the smallest unit is a billionth of a CPU", s)
	}
	if !r.Num().IsInt64() {
		return 0, fmt.Errorf("%q is too large", s)
	}
	return r.Num().Int64(), nil
}

// ParseBytes parses a size in bytes, with an optional unit: b, k, m, g or t, also as kb or kib. Units are powers of
// 1024.
func ParseBytes(s string) (int64, error) {
	lower := strings.ToLower(strings.TrimSpace(s))
	number := strings.TrimRightFunc(lower, unicode.IsLetter)
	unit := strings.TrimSuffix(strings.TrimSuffix(lower[len(number):], "b"), "i")
	const units = "kmgt"
	shift := 0
	if unit != "" {
		at := strings.Index(units, unit)
		if len(unit) != 1 || at < 0 {
			return 0, fmt.Errorf("%q is not a size such as 512m or 1g", s)
		}
		shift = 10 * (at + 1)
	}
	f, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || f < 0 || math.IsNaN(f) || strings.ContainsAny(number, "exp_") {
		return 0, fmt.Errorf("%q is not a size such as 512m or 1g", s)
	}
	f *= math.Ldexp(1, shift)
	if f >= math.MaxInt64 {
		return 0, fmt.Errorf("%q is too large", s)
	}
	return int64(f), nil
}

// ParseChoice returns the index of s in choices, or an error that lists them.
func ParseChoice(s string, choices ...string) (int, error) {
	for i, c := range choices {
		if s == c {
			return i, nil
		}
	}
	return 0, fmt.Errorf("%q is not one of %s", s, strings.Join(choices, ", "))
}

// fields parses the long form of a value, KEY=VALUE,…, with the quoting of CSV. It converts keys to lower case. Keys in
// switches may be given without a value, which means true.
func fields(s string, switches ...string) ([]Pair, error) {
	r := csv.NewReader(strings.NewReader(s))
	parts, err := r.Read()
	if errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%q is not KEY=VALUE,…", s)
	}
	if err != nil {
		return nil, fmt.Errorf("%q is not KEY=VALUE,…: double quotes must enclose a whole KEY=VALUE pair", s)
	}
	var all []Pair
	for _, part := range parts {
		p, err := ParsePair(part)
		if err != nil {
			return nil, err
		}
		p.Key = strings.ToLower(p.Key)
		if !strings.Contains(part, "=") {
			if !slices.Contains(switches, p.Key) {
				return nil, fmt.Errorf("%q: %q is not KEY=VALUE", s, part)
			}
			p.Value = "true"
		}
		all = append(all, p)
	}
	return all, nil
}

// isLong reports whether a value has the long form.
func isLong(s string) bool { return strings.ContainsAny(s, "=,") }

// parseBool parses the value of a switch.
func parseBool(p Pair) (bool, error) {
	b, err := strconv.ParseBool(p.Value)
	if err != nil {
		return false, fmt.Errorf("%s=%s: must be true or false", p.Key, p.Value)
	}
	return b, nil
}

// parseOctal parses a file mode in octal, as chmod takes it.
func parseOctal(p Pair) (uint32, error) {
	const octal, bits = 8, 32
	n, err := strconv.ParseUint(p.Value, octal, bits)
	if err != nil {
		return 0, fmt.Errorf("%s=%s: must be a file mode such as 0444", p.Key, p.Value)
	}
	return uint32(n), nil
}

// SplitWords splits a command line into words as a shell does, with quotes and backslashes. It expands nothing.
func SplitWords(s string) ([]string, error) {
	var words []string
	var word strings.Builder
	inWord, escaped, quote := false, false, rune(0)
	for _, r := range s {
		switch {
		case escaped:
			if quote == '"' && !strings.ContainsRune("\\\"$`\n", r) {
				word.WriteRune('\\')
			}
			word.WriteRune(r)
			escaped = false
		case r == '\\' && quote != '\'':
			inWord, escaped = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '"' || r == '\'':
			inWord, quote = true, r
		case unicode.IsSpace(r):
			if inWord {
				words = append(words, word.String())
				word.Reset()
			}
			inWord = false
		default:
			inWord = true
			word.WriteRune(r)
		}
	}
	if quote != 0 || escaped {
		return nil, fmt.Errorf("%q has an unclosed quote or a trailing backslash", s)
	}
	if inWord {
		words = append(words, word.String())
	}
	return words, nil
}
