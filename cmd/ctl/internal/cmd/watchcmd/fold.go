package watchcmd

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// line is one sentence of a narrator.
type line struct {
	at            time.Time // zero if the object was there before the watch
	subject, news string

	count int // of the events that it stands for
	last  time.Time
}

// folder collects the lines about the past, and joins those that say the same. One crash loop would otherwise hide a whole night.
type folder struct {
	lines  []*line
	byText map[[2]string]*line
}

// add adds a line. What a person has done is never folded, since its order matters.
func (f *folder) add(l line, isByPerson bool) {
	key := [2]string{l.subject, l.news}
	if first := f.byText[key]; first != nil && !isByPerson {
		first.count, first.last = first.count+1, l.at
		return
	}

	if f.byText == nil {
		f.byText = map[[2]string]*line{}
	}
	l.count = 1
	f.lines, f.byText[key] = append(f.lines, &l), &l
}

// text returns the news with the number of its repeats, such as "failed 112 times, until 03:14, on host2".
func (l *line) text() string {
	if l.count <= 1 {
		return l.news
	}

	layout := "15:04"
	if l.last.YearDay() != l.at.YearDay() {
		layout = "Jan 02 15:04"
	}
	details := regexp.MustCompile(`( on | \(|: ).*`).FindString(l.news)
	verb := strings.TrimSuffix(l.news, details)
	if strings.HasPrefix(details, " on ") {
		details = "," + details
	}
	return fmt.Sprintf("%s %d times, until %s%s", verb, l.count, l.last.Format(layout), details)
}
