package secretenv

import (
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
)

// CheckNames refuses a secret in the place of a variable's name, and a variable that has a secret and is also set in another way. It is not
// part of Expand, because the tasks of stored services with such variables do run. c may be nil.
func CheckNames(c *api.ContainerSpec) error {
	hasSecret := map[string]bool{}
	for _, v := range Of(c) {
		hasSecret[v.Name] = true
	}

	earlier := map[string]string{} // the entries of these variables
	for i, entry := range c.GetEnv() {
		name, _, _ := strings.Cut(entry, "=")
		if strings.Contains(name, "{{") && usesSecret(split(name)) {
			return errNoName(fmt.Sprintf("env[%d]", i))
		}
		if !hasSecret[name] {
			continue
		}

		if other, isSet := earlier[name]; isSet && other != entry {
			return errkind.Field(fmt.Sprintf("env[%d]", i), "the variable %s has both a secret and another value", name).
				WithHint("remove one of the two")
		}
		earlier[name] = entry
	}
	return nil
}

func errNoName(at string) error {
	return errkind.Field(at, "a variable with a secret has no name").WithHint(`write NAME={{secret "TARGET"}}`)
}
