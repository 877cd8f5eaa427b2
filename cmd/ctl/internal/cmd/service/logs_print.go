package service

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

const (
	shortID    = 12 // characters of a task's ID, unless --no-trunc is given
	timeFormat = "2006-01-02T15:04:05.000000000Z07:00"
)

// logPrinter prints lines of logs to the streams that they were printed to.
type logPrinter struct {
	o        *logsOptions
	names    *taskNames
	out, err logStream
}

// logStream is standard output or standard error.
type logStream struct {
	to    io.Writer
	clean bool
	open  string // the task whose last line has not ended yet
}

func (p *logPrinter) print(ctx context.Context, m *api.LogMessage) error {
	s := &p.out
	if m.Stream == api.LogStreamStderr {
		s = &p.err
	}

	text, err := p.text(ctx, s, m)
	if err == nil {
		_, err = s.to.Write(text)
	}
	return err
}

// text returns what to print for a message. Engines send a long line in parts, and only the last one has its end.
func (p *logPrinter) text(ctx context.Context, s *logStream, m *api.LogMessage) ([]byte, error) {
	var b bytes.Buffer
	if s.open != m.Context.TaskID {
		if s.open != "" && !p.o.raw {
			b.WriteByte('\n')
		}
		if p.o.timestamps {
			at, err := types.TimestampFromProto(m.Timestamp)
			if err != nil {
				return nil, errkind.New(errkind.Internal, "the manager sent a log line with an invalid timestamp: %v", err)
			}
			b.WriteString(at.Format(timeFormat) + " ")
		}
		if !p.o.raw {
			name, err := p.names.of(ctx, m.Context)
			if err != nil {
				return nil, err
			}
			b.WriteString(name + "    | ")
		}
		if p.o.details {
			b.WriteString(details(m.Attrs) + " ")
		}
	}
	line, ended := bytes.CutSuffix(m.Data, []byte("\n"))
	s.open = m.Context.TaskID
	if ended {
		s.open = ""
	}
	if !s.clean {
		b.Write(m.Data)
		return b.Bytes(), nil
	}
	b.WriteString(cli.CleanKeepingColours(strings.TrimSuffix(string(line), "\r")))
	if ended {
		b.WriteByte('\n')
	}
	return b.Bytes(), nil
}

// details returns the attributes of a line, sorted and escaped as in a URL.
func details(attrs []api.LogAttr) string {
	var all []string
	for _, a := range attrs {
		all = append(all, url.QueryEscape(a.Key)+"="+url.QueryEscape(a.Value))
	}
	slices.Sort(all)
	return strings.Join(all, ",")
}

// taskNames finds the names of tasks, as docker shows them: SERVICE.SLOT.ID@HOSTNAME.
type taskNames struct {
	o      *logsOptions
	c      *client.Client
	digits int
	cache  map[string]string // by the ID of the task or node
}

func (n *taskNames) of(ctx context.Context, m api.LogContext) (string, error) {
	if name, ok := n.cache[m.TaskID]; ok {
		return name, nil
	}
	node, err := n.node(ctx, m.NodeID)
	if err != nil {
		return "", err
	}
	t, err := command.ResolveAs[*api.Task](ctx, n.c, kinds.Task(), m.TaskID)
	if errkind.Is(err, errkind.NotFound) { // it was removed after it had printed this
		t, err = &api.Task{ID: m.TaskID, ServiceID: m.ServiceID}, nil
	}
	if err != nil {
		return "", err
	}
	service := t.ServiceAnnotations.Name
	if n.o.noResolve || service == "" {
		service = t.ServiceID
	}
	slot := fmt.Sprint(t.Slot)
	name := service + "." + slot
	switch {
	case n.o.noTaskIDs:
	case n.o.noTrunc:
		name += "." + t.ID
	default:
		name += "." + t.ID[:min(len(t.ID), shortID)]
	}
	name = cli.Clean(name+"@"+node) + strings.Repeat(" ", max(0, n.digits-len(slot)))
	n.cache[m.TaskID] = name
	return name, nil
}

func (n *taskNames) node(ctx context.Context, id string) (string, error) {
	if name, ok := n.cache[id]; ok {
		return name, nil
	}
	name := ""
	if !n.o.noResolve {
		found, err := command.Resolve(ctx, n.c, kinds.Node(), id)
		if err == nil {
			name = kinds.Node().Name(found)
		} else if !errkind.Is(err, errkind.NotFound) {
			return "", err
		}
	}
	n.cache[id] = cmp.Or(name, id)
	return n.cache[id], nil
}
