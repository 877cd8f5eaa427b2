package containerapi

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/hidden"
	"holdfast/internal/model/secretenv"
)

const (
	// minPartBytes is the length from which a part of a secret is masked by itself. A shorter one, such as "}", is in any output.
	minPartBytes = 4
	// truncated is what an engine appends when it cuts the output of a health check.
	truncated = "..."
)

// mask removes the secrets of a task from the output of its health checks. A failing check often prints its command line or its URL.
type mask struct {
	texts   []string
	unknown string // the name of a secret whose value the managers do not have, or ""
}

// newMask returns the mask for a container. secret returns the secret with an ID, or nil.
func newMask(c *api.ContainerSpec, secret func(id string) *api.Secret) (m mask) {
	for _, reference := range c.GetSecrets() {
		s := secret(reference.SecretID)
		if s == nil || s.Spec.Driver != nil {
			return mask{unknown: cmp.Or(reference.SecretName, reference.SecretID)}
		}

		value := strings.TrimSpace(secretenv.Value(s.Spec.Data))
		if value == "" {
			continue
		}
		quoted := strconv.Quote(value)
		m.texts = append(m.texts, value, url.QueryEscape(value), url.PathEscape(value), quoted[1:len(quoted)-1])

		// JSON has replaced each byte that is not UTF-8, and a program may print only one line of a file.
		for line := range strings.Lines(string([]rune(value))) {
			line = strings.TrimSpace(line)
			if len(line) >= minPartBytes {
				m.texts = append(m.texts, line)
			}
		}
	}

	slices.Sort(m.texts)
	m.texts = slices.Compact(m.texts)
	return m
}

func (m mask) apply(output string) string {
	if m.unknown != "" && output != "" {
		return hidden.Mark + " (the output may contain the secret " + m.unknown + ", whose value the managers do not have)"
	}

	// All places are found before any is replaced, because secrets may overlap.
	isSecret := make([]bool, len(output))
	for _, text := range m.texts {
		if strings.Contains(output, text[:min(len(text), minPartBytes)]) { // a large secret has many lines
			markPlaces(isSecret, output, text)
		}
	}

	var masked strings.Builder
	for i := range len(output) {
		switch {
		case !isSecret[i]:
			masked.WriteByte(output[i])
		case i == 0 || !isSecret[i-1]:
			masked.WriteString(hidden.Mark)
		}
	}
	return masked.String()
}

// markPlaces marks each byte of an output that belongs to a text. That includes the beginning of a text in which the engine has cut.
func markPlaces(marks []bool, output, text string) {
	whole, isCut := strings.CutSuffix(output, truncated)
	for at := range len(output) {
		end := at
		if strings.HasPrefix(output[at:], text) {
			end += len(text)
		} else if isCut && len(whole)-at >= minPartBytes && strings.HasPrefix(text, whole[at:]) {
			end = len(whole)
		}

		for i := at; i < end; i++ {
			marks[i] = true
		}
	}
}
