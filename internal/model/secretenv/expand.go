package secretenv

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"holdfast/api"
	"holdfast/errkind"
)

const (
	// maxVariableBytes is what Linux passes to a program as one NAME=VALUE, including its final NUL.
	maxVariableBytes = 128 << 10
	// maxTotalBytes limits all such variables of a container together. Otherwise a small spec could make a huge task.
	maxTotalBytes = 512 << 10
)

// Expand returns the variables of a container as an engine must get them, with the values of the secrets. secret returns the secret with an
// ID, or nil. An error names the field env[N], and never contains any part of a value.
func Expand(c *api.ContainerSpec, secret func(id string) *api.Secret) ([]string, error) {
	x := expansion{container: c, secret: secret, values: map[string]string{}}
	env, total := slices.Clone(c.GetEnv()), 0

	for _, v := range Of(c) {
		at := fmt.Sprintf("env[%d]", v.Index)
		value, err := x.valueOf(v, at)
		if err != nil {
			return nil, err
		}

		total += len(v.Name) + len(value)
		if total > maxTotalBytes {
			return nil, tooLarge(at, "512 KiB", "the variables with secrets are larger than 512 KiB together")
		}
		env[v.Index] = v.Name + "=" + asTemplate(value)
	}
	return env, nil
}

// expansion finds the values for one container.
type expansion struct {
	container *api.ContainerSpec
	secret    func(id string) *api.Secret
	values    map[string]string // by the targets of the secrets
}

func (x expansion) valueOf(v Variable, at string) (string, error) {
	if v.Name == "" { // an engine would quote the value in its error
		return "", errNoName(at)
	}

	var value strings.Builder
	for _, p := range v.parts {
		text := p.text
		if p.isSecret {
			var err error
			if text, err = x.read(p.text, v, at); err != nil {
				return "", err
			}
		}

		// An engine would quote the whole variable in its error.
		if !isText(text) {
			return "", errkind.Field(at, "the variable %s must be UTF-8 text without NUL bytes", v.Name)
		}
		if len(v.Name)+len("=")+value.Len()+len(text) >= maxVariableBytes {
			return "", tooLarge(at, "128 KiB", "with its secret, the variable "+v.Name+" reaches the limit of 128 KiB")
		}
		value.WriteString(text)
	}
	return value.String(), nil
}

// read returns the value of the secret with a target.
func (x expansion) read(target string, v Variable, at string) (string, error) {
	if value, isKnown := x.values[target]; isKnown {
		return value, nil
	}

	i := slices.IndexFunc(x.container.Secrets, func(r *api.SecretReference) bool { return r.GetFile().GetName() == target })
	if i < 0 {
		return "", errkind.Field(at, "the variable %s needs a secret with the target %q, which the service does not have", v.Name, target).
			WithHint("add that secret to the service, or remove the variable")
	}

	reference := x.container.Secrets[i]
	refuse := func(why string) error {
		return errkind.Field(at, "the secret %s cannot be the variable %s, because %s", reference.SecretName, v.Name, why).
			WithHint("let the program read the secret's file instead")
	}

	s := x.secret(reference.SecretID)
	switch {
	case s == nil:
		return "", errkind.Field(at, "the secret %s of the variable %s was removed", reference.SecretName, v.Name)
	case s.Spec.Driver != nil:
		return "", refuse("a driver provides its value")
	case s.Spec.Templating != nil:
		return "", refuse("it is a template")
	case !isText(string(s.Spec.Data)):
		return "", refuse("it has a NUL byte, or is not UTF-8")
	}

	x.values[target] = Value(s.Spec.Data)
	return x.values[target], nil
}

// Value returns the data of a secret without what editors add: a byte order mark, and a final newline.
func Value(data []byte) string {
	return withoutFinalNewline(strings.TrimPrefix(string(data), "\uFEFF"))
}

func isText(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }

// withoutFinalNewline drops the newline that echo and editors add, in the form of Unix or of Windows.
func withoutFinalNewline(s string) string {
	if line, hasNewline := strings.CutSuffix(s, "\n"); hasNewline {
		return strings.TrimSuffix(line, "\r")
	}
	return s
}

// asTemplate returns a template that an engine expands to exactly the given text.
func asTemplate(text string) string {
	if !strings.Contains(text, "{{") {
		return text
	}
	return "{{" + strconv.Quote(text) + "}}"
}

func tooLarge(at, most, text string) error {
	return &errkind.Error{Kind: errkind.Limit, Field: at, Max: most, Msg: text, Hint: "let the program read the secret's file instead"}
}
