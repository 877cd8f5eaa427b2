package lock

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
)

// queueKind is the kind in which typed.Mutex keeps a resource for each holder and each waiter. Its name is that of the lock, a slash and
// a random ID.
const queueKind = "lock-queue"

// NameOf returns the name of the lock that a resource holds or waits for. ok is false for all other resources.
func NameOf(r *api.Resource) (name string, ok bool) {
	slash := strings.LastIndex(r.Annotations.Name, "/")
	if slash < 0 || !strings.EqualFold(r.Kind, queueKind) {
		return "", false
	}
	return strings.ToLower(r.Annotations.Name[:slash]), true
}

// place is the holder of a lock or a waiter, as -o json prints it.
type place struct {
	ID       string `json:"id"` // of its resource
	Lock     string `json:"lock"`
	State    string `json:"state"` // holding or waiting
	Host     string `json:"host,omitempty"`
	PID      int    `json:"pid,omitempty"`
	AskedAt  string `json:"askedAt"`
	Revision uint64 `json:"revision,string"` // the value of $CTL_LOCK_REVISION

	askedAt *types.Timestamp
}

// list prints the holders and the waiters of all locks, or of the one in args.
func (o *options) list(ctx context.Context, c *client.Client, args []string) error {
	selector := holdfast.Selector{Where: kinds.OfResourceKind(queueKind, "")}
	if len(args) > 0 {
		selector.NamePrefixes = []string{args[0] + "/"}
	}
	queue, err := command.FindAs[*api.Resource](ctx, c, kinds.Resource(), selector)
	if err != nil {
		return err
	}

	// The prefix also finds the locks whose names go on after a slash.
	isOther := func(p place) bool { return len(args) > 0 && !strings.EqualFold(p.Lock, args[0]) }
	p := o.env.Printer()
	return cli.PrintList(p, placesView(p.Now), slices.DeleteFunc(placesOf(queue), isOther))
}

// placesOf returns the places of each lock in the order in which they get it. The oldest one is the holder.
func placesOf(queue []*api.Resource) (all []place) {
	for _, r := range queue {
		name, ok := NameOf(r)
		if !ok {
			continue
		}

		var process struct {
			Host string `json:"host"`
			PID  int    `json:"pid"`
		}
		_ = json.Unmarshal(r.Payload.GetValue(), &process) // a place counts even if it does not describe its process
		all = append(all, place{
			ID: r.ID, Lock: name, State: "waiting", Host: process.Host, PID: process.PID,
			AskedAt: display.Time(r.Meta.CreatedAt), Revision: r.Meta.CreatedVersion.Index, askedAt: r.Meta.CreatedAt,
		})
	}

	slices.SortFunc(all, func(a, b place) int {
		return cmp.Or(display.CompareNames(a.Lock, b.Lock), cmp.Compare(a.Lock, b.Lock), cmp.Compare(a.Revision, b.Revision))
	})
	for i := range all {
		if i == 0 || all[i].Lock != all[i-1].Lock {
			all[i].State = "holding"
		}
	}
	return all
}

func placesView(now time.Time) cli.View[place] {
	name := func(p place) string { return p.Lock }
	pid := func(p place) string {
		if p.PID == 0 {
			return "-"
		}
		return strconv.Itoa(p.PID)
	}

	return cli.View[place]{
		ID: func(p place) string { return p.ID }, Name: name,
		Columns: []cli.Column[place]{
			{Title: "LOCK", Value: name, Fit: cli.Fit{Whole: true}},
			{Title: "STATE", Holds: holds.Essential, Value: func(p place) string { return p.State }},
			{
				Title: "ASKED", Holds: holds.Time, Value: func(p place) string { return p.AskedAt },
				Brief: func(p place) string { return display.Age(p.askedAt, now) + " ago" },
			},
			{Title: "PID", Value: pid},
			{Title: "HOST", Value: func(p place) string { return cmp.Or(p.Host, "-") }},
		},
	}
}
