package rollout

import (
	"context"
	"maps"
	"slices"
	"strings"

	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/internal/cli"
)

const (
	// maxFetches is how many failed tasks of one service have their logs read. A crash loop prints the same each time.
	maxFetches = 3
	// maxLoggedServices is how many services have their logs read.
	maxLoggedServices = 10
)

// releaseLogs has the ends of the logs of the tasks that fail during a release. They are read at once, because a rollback removes the
// services that the release has added, and their containers with them.
type releaseLogs struct {
	reader    diagnosis.LogReader
	canAsk    bool                // the cluster lets admins ask its engines
	byService map[string]*taskLog // by name
}

type taskLog struct {
	service *service
	taskID  string // the last one that was asked for
	fetches int
	lines   []string // with a heading
}

// fetch reads the logs of the tasks that have failed since the last call. l may be nil.
func (l *releaseLogs) fetch(ctx context.Context, r *release, services []*service) {
	if l == nil {
		return
	}
	now, _ := r.neighbours()
	if now == nil || r.failed != nil { // the tasks of the rollback have another spec
		return
	}
	ctx, cancel := context.WithTimeout(ctx, diagnosis.LogTimeout)
	defer cancel()
	for _, s := range services {
		t, log := s.lastFailed(), l.byService[s.name]
		if t == nil || s.now == nil || t.Meta.Version.Index <= now.Meta.CreatedVersion.Index {
			continue
		}
		if log == nil && len(l.byService) < maxLoggedServices {
			log = &taskLog{service: s}
			l.byService[s.name] = log
		}
		if log == nil || log.taskID == t.ID || log.fetches == maxFetches {
			continue
		}
		log.taskID, log.fetches = t.ID, log.fetches+1
		if lines := lastLines(ctx, l.reader, t); len(lines) > 0 {
			log.lines = lines
		}
	}
}

// addTo adds the logs of the services that an error names. l may be nil.
func (l *releaseLogs) addTo(err error) error {
	if l == nil {
		return err
	}
	var lines []string
	words := strings.FieldsFunc(err.Error(), func(r rune) bool { return strings.ContainsRune(" :;,", r) })
	for _, name := range slices.Sorted(maps.Keys(l.byService)) {
		if !slices.Contains(words, name) {
			continue
		}

		log := l.byService[name]
		lines = append(lines, log.lines...)

		// If the rollback has removed the service, there is no container left to ask about.
		t := log.service.lastFailed()
		if l.canAsk && log.service.now != nil && t != nil && diagnosis.EngineMayKnowMore(t) {
			lines = append(lines, diagnosis.Hint(name))
		}
	}
	if len(lines) == 0 {
		return err
	}
	return &cli.Detailed{Err: err, Lines: lines}
}
