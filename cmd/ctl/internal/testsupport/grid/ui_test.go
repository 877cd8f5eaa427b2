package grid

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

// pressRollback presses the first button on the stack's page that goes back, and confirms its plan.
func (p *player) pressRollback() simcluster.Result {
	return resultOf(p.cluster.Browse(func(browser *http.Client, base string) error {
		// find returns the first group of a pattern in a view.
		find := func(method, view string, form url.Values, pattern string) (string, error) {
			request, err := http.NewRequestWithContext(p.t.Context(), method, base+view, strings.NewReader(form.Encode()))
			if err != nil {
				return "", err
			}
			request.Header.Set("Origin", "http://"+request.Host)
			request.Header.Set("Content-Type", "application/x-www-form-urlencoded")

			reply, err := browser.Do(request)
			if err != nil {
				return "", err
			}
			defer reply.Body.Close()

			body, err := io.ReadAll(reply.Body)
			groups := regexp.MustCompile(pattern).FindSubmatch(body)
			if reply.StatusCode != http.StatusOK || groups == nil {
				return "", fmt.Errorf("%s %s: %s, without %s", method, view, reply.Status, pattern)
			}
			return html.UnescapeString(string(groups[1])), err
		}

		button, err := find(http.MethodGet, "stack?name=s", nil, `(do\?action=[^"]*)"[^>]*>(?:Roll back|Abort)`)
		if err != nil {
			return err
		}
		if strings.Contains(button, "release=") && p.mayHaveGoneBack() {
			return fmt.Errorf("only %s is offered, which would undo a rollback", button)
		}

		confirm, err := find(http.MethodGet, button, nil, `method="post" action="([^"]*)"`)
		if err != nil {
			return err
		}
		seen, err := find(http.MethodGet, confirm, nil, `name="seen" value="([^"]*)"`)
		if err != nil {
			return err
		}
		_, err = find(http.MethodPost, confirm, url.Values{"seen": {seen}, "yes": {"stop-job"}}, `(<main)`)
		return err
	}))
}

// mayHaveGoneBack reports whether the stack may have been rolled back already. Its user then knows better than to name the release before.
func (r *run) mayHaveGoneBack() bool {
	return r.story.second == "stack-back" || slices.ContainsFunc(r.commands, func(c *command) bool { return c.isAtomic && c.Code != 0 })
}
