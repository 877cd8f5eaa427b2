package page

import (
	"context"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

type composeView struct {
	Stack   string
	Release uint64
	Lines   []string // none if the release was not deployed from a Compose file
}

// mayReadFiles is false for most viewers, since a Compose file has the values of variables.
func (q *request) mayReadFiles() bool { return !q.Viewer || q.grants.GetEnv() }

// compose shows the Compose file of a release.
func compose(ctx context.Context, q *request) (v composeView, err error) {
	q.Section = "stacks"
	if !q.mayReadFiles() {
		return v, errkind.New(errkind.NotAllowed, "the web UI shows Compose files only with an admin's certificate, or one with --allow env")
	}
	if v.Stack, err = q.required("name"); err != nil {
		return v, err
	}
	number, err := q.number("release")
	if err != nil {
		return v, err
	}

	r, err := q.client.Stacks().GetRelease(ctx, &holdfast.GetReleaseRequest{Name: v.Stack, Number: number})
	if err != nil {
		return v, err
	}

	q.Title = "Compose file of " + v.Stack
	v.Release = r.Release.GetNumber()
	for line := range strings.Lines(r.Compose) {
		v.Lines = append(v.Lines, strings.TrimRight(line, "\r\n"))
	}
	return v, nil
}
