package gallery

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/cli"
	"holdfast/internal/model/id"
)

// The site's revisions begin here, so that they all have four digits.
const firstRevision = 1100

func (s *stage) skipToFirstRevision(c *client.Client) {
	for i := 0; c.Revision() < firstRevision; i++ {
		r, err := c.Control().CreateConfig(s.t.Context(), &api.CreateConfigRequest{
			Spec: &api.ConfigSpec{Annotations: api.Annotations{Name: "filler"}, Data: []byte("x")},
		})
		if err == nil {
			err = verbs.Remove(s.t.Context(), c, &holdfast.Remove{Kind: holdfast.Kind_KIND_CONFIG, ID: r.Config.ID, Purge: true})
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

// connect returns a client, and begins to collect the IDs of all objects. A prefix of an ID can look like a word.
func (s *stage) connect(endpoint string) *client.Client {
	c, err := client.New(client.Options{Endpoints: []string{endpoint}, Dial: s.dial})
	if err != nil {
		s.t.Fatal(err)
	}

	var collecting sync.WaitGroup
	s.t.Cleanup(func() {
		collecting.Wait()
		_ = c.Close()
	})
	collecting.Go(func() {
		for ev, err := range c.Watch(s.t.Context(), client.WatchOptions{Initial: true}) {
			if err != nil { // the story has ended
				return
			}
			if o := ev.Object.Value(); o != nil && id.Valid(o.GetID()) {
				s.ids.Store(o.GetID()[:cli.ShortID], true)
			}
		}
	})
	return c
}

// retouch replaces the values that differ between two runs with others of the same form. Equal IDs stay equal, and revisions keep their
// order.
func (s *stage) retouch(text string) string {
	text = strings.ReplaceAll(text, s.dir, "$DIR")

	standIns := map[string]string{}
	text = regexp.MustCompile(`\b[0-9a-z]{12}(?:[0-9a-z]{13})?\b`).ReplaceAllStringFunc(text, func(word string) string {
		short := word[:cli.ShortID]
		if _, isID := s.ids.Load(short); !isID {
			return word
		}
		if standIns[short] == "" {
			standIns[short] = id.Scatter(strconv.Itoa(len(standIns)))
		}
		return standIns[short][:len(word)]
	})

	text = regexp.MustCompile(`-run_[0-9a-z]{8}`).ReplaceAllString(text, "-run_q828b94i")

	text = regexp.MustCompile(`"[A-Za-z0-9+/=]{43,}"`).ReplaceAllString(text, `"…"`)
	text = regexp.MustCompile(`("lastAddress": "[\d.]+\.)\d+`).ReplaceAllString(text, "${1}9")
	text = regexp.MustCompile(`"changes": "\d\d+"`).ReplaceAllString(text, `"changes": "10"`)

	if s.dial == nil {
		return retouchRealValues(text)
	}
	return retouchRevisions(text)
}

// retouchRevisions numbers the revisions anew. How many the managers need for the same work depends on which of them comes first.
func retouchRevisions(text string) string {
	// A year is followed by a hyphen, and a port of a manager follows a colon.
	revision := regexp.MustCompile(`(?m)(?:^|[ "])([12]\d\d\d)(?:$|[ "])`)
	var all []string
	for _, found := range revision.FindAllStringSubmatch(text, -1) {
		all = append(all, found[1])
	}
	slices.Sort(all)
	all = slices.Compact(all)

	return revision.ReplaceAllStringFunc(text, func(found string) string {
		number := strings.Trim(found, ` "`)
		return strings.Replace(found, number, strconv.Itoa(firstRevision+slices.Index(all, number)), 1)
	})
}

// retouchRealValues replaces what depends on the clock, on chance and on the machine.
func retouchRealValues(text string) string {
	for _, r := range [][2]string{
		{`[A-Z][a-z]{2} \d\d \d\d:\d\d:\d\d`, "Jan 04 10:00:00"},
		{`127\.0\.0\.1:\d+`, "127.0.0.1:40000"},
		{`0\.0\.0\.0:\d+`, "0.0.0.0:40000"},
		{`(?s)(-----BEGIN CERTIFICATE-----).*?(-----END)`, "$1\n…\n$2"},
		{`\d{4}-\d\d-\d\d \d\d:\d\d`, "2028-01-04 10:00"},
		{`(?m)^[0-9a-f]{30}([0-9a-f]{2}|  )`, "557c12f2a6517d3ae008a4b3d182b352"}, // a serial has no leading zero byte
		{`/[A-Z2-7]{26}/`, "/…/"},
		{`(?m)^CTL +GO +REVISION\n(\S+) +go.*`, "CTL         GO         REVISION\n$1   go1.26.0"},
		{`ASKED +PID`, "ASKED    PID"},
		{`(?m)^(migrations +\w+ +)\d+s ago +`, "${1}1s ago   "},
		{`(?m)^(flag/\S+ +)\d+s +`, "${1}1s    "},
		{`revision \d+`, "revision 15"},
		{`\d+(\.\d+)? KiB`, "7.613 KiB"},
		{
			`(?m)^CLUSTER ID .*\n(\S+) +\d+ +(.{15}) +(\S+) +(.*)`,
			"CLUSTER ID     REVISION   TIME              VERSION     SIZE        FOLLOWS\n$1   15         $2   $3   $4",
		},
		{`(?m)^((?:revision|earlier version|request) +)\d+$`, "${1}1"},
		{`(?m)^the cluster has no leader: .*an election is under way\nstill trying\n`, ""}, // only if the election is slow
		{`(SWMTKN-1-|SWMKEY-1-|age1)\S+`, "$1…"},
	} {
		text = regexp.MustCompile(r[0]).ReplaceAllString(text, r[1])
	}
	return text
}
