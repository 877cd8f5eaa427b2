package dockerview

import (
	"errors"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

// Error returns the gRPC code and the text of an error for Docker's clients. If a Docker swarm has the same error, the code is the
// swarm's, and the text begins with the swarm's words, which scripts and tools look for. It ends with the hint, if there is one.
func Error(err error) (codes.Code, string) {
	code, text := errkind.Status(err).Code(), err.Error()
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return code, text
	}
	own, args := e.Code()
	if w, found := wordingOf(e, errcode.Code(own)); found {
		code, text = w.code, errcode.Expand(w.text, args, "{object}", e.Object, "{id}", e.ID, ownText, text)
	} else if e.Kind == errkind.OutOfSequence { // Docker's tools repeat a change when they see these words
		code, text = codes.Unknown, outOfSequence+text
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
	objects string       // the kinds of object, separated by spaces; empty for any
	field   string       // the end of the field's path, without indexes
	own     errcode.Code // empty for any error that says the field is invalid
	code    codes.Code
	// text may contain {object} and {id} of the error, ownText, and the arguments as for errcode.Expand.
	text string
}

func wordingOf(e *errkind.Error, own errcode.Code) (_ wording, found bool) {
	field := withoutIndexes(e.Field)
	for _, w := range wordings() {
		sameError := w.own == own && own != "" || w.own == "" && e.Kind == errkind.Invalid
		sameObject := w.objects == "" || slices.Contains(strings.Fields(w.objects), e.Object)
		if sameError && sameObject && strings.HasSuffix(field, w.field) {
			return w, true
		}
	}
	return wording{}, false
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
