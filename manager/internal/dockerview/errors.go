package dockerview

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/grpc/codes"

	"holdfast/errkind"
)

// Error returns the gRPC code and the text of an error for Docker's clients. If a Docker swarm has the same error, the code is the
// swarm's, and the text begins with the swarm's words, which scripts and tools look for. It ends with the hint, if there is one.
func Error(err error) (codes.Code, string) {
	code, text := errkind.Status(err).Code(), err.Error()
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return code, text
	}
	switch {
	case e.Kind == errkind.NotFound && e.Msg == "not found":
		text = fmt.Sprintf("%s %s not found", e.Object, e.ID)
	case e.Kind == errkind.OutOfSequence:
		const words = "update out of sequence: "
		code, text = codes.Unknown, words+strings.Replace(text, "version: "+words, "", 1)
	case e.Kind == errkind.Invalid, e.Kind == errkind.Refused, e.Kind == errkind.Exists, e.Kind == errkind.Limit:
		for _, w := range wordings() {
			if words, matches := w.words(e); matches {
				code, text = w.code, strings.Replace(words, ownText, text, 1)
				break
			}
		}
	}
	if e.Hint != "" {
		text += "; " + e.Hint
	}
	return code, text
}

// ownText stands for Holdfast's text in a wording.
const ownText = "{own}"

// wording says how a Docker swarm reports one of Holdfast's errors.
type wording struct {
	objects string // the kinds of object, separated by spaces; empty for any
	field   string // the end of the field's path, without indexes
	msg     string // a regular expression for the message
	code    codes.Code
	// text may contain {object} and {id} of the error, {0} for the match of msg, {1} and so on for its groups, and ownText.
	text string
}

// words returns the text for an error, if the wording applies to it.
func (w wording) words(e *errkind.Error) (text string, matches bool) {
	if w.objects != "" && !strings.Contains(" "+w.objects+" ", " "+e.Object+" ") || !strings.HasSuffix(withoutIndexes(e.Field), w.field) {
		return "", false
	}
	groups := regexp.MustCompile(w.msg).FindStringSubmatch(e.Msg)
	if groups == nil {
		return "", false
	}
	pairs := []string{"{object}", e.Object, "{id}", e.ID}
	for i, group := range groups {
		pairs = append(pairs, fmt.Sprintf("{%d}", i), group)
	}
	return strings.NewReplacer(pairs...).Replace(w.text), true
}

// withoutIndexes turns "ports[0].protocol" into "ports.protocol".
func withoutIndexes(path string) string {
	before, rest, found := strings.Cut(path, "[")
	if !found {
		return path
	}
	_, after, _ := strings.Cut(rest, "]")
	return before + withoutIndexes(after)
}
