package resource

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

// How many characters the summaries in a table for people have, not counting the number of omitted fields.
const (
	valueWidth  = 30
	statusWidth = 20
)

// row is a resource in a table for people.
type row struct {
	*api.Resource
	branch string // the lines that lead to its owner in a tree, or ""
}

func compareNames(a, b *api.Resource) int { return display.CompareNames(nameOf(a), nameOf(b)) }

func flatRows(all []*api.Resource, keepOrder bool) []row {
	if !keepOrder {
		all = slices.SortedStableFunc(slices.Values(all), compareNames)
	}

	rows := make([]row, len(all))
	for i, r := range all {
		rows[i].Resource = r
	}
	return rows
}

// printTable prints the table for people. It has columns for owners and deletions only if a row needs them.
func printTable(p cli.Printer, rows []row) error {
	cell := func(a *types.Any, width int) string {
		if p.Fits() {
			return cmp.Or(summary(a, width), "-")
		}
		return cmp.Or(command.ValueText(a), "-")
	}
	hasUnseenOwner := func(r row) bool { return r.Owner != "" && r.branch == "" }
	owner := func(r row) string {
		if hasUnseenOwner(r) {
			return r.Owner
		}
		return "-"
	}

	name := func(r row) string { return r.branch + nameOf(r.Resource) }
	columns := []cli.Column[row]{{Title: "RESOURCE", Value: name, Fit: cli.Fit{Whole: true}}}
	if slices.ContainsFunc(rows, hasUnseenOwner) {
		columns = append(columns, cli.Column[row]{Title: "OWNER", Value: owner, Fit: cli.Fit{Whole: true}})
	}
	expires := slices.ContainsFunc(rows, func(r row) bool { return kinds.Expires(r.Resource) })
	columns = append(columns,
		cli.Column[row]{Title: "AGE", Value: func(r row) string { return display.Age(r.Meta.CreatedAt, p.Now) }},
		cli.Column[row]{Title: "EXPIRES", Value: func(r row) string { return expiry(r.Resource, p.Now) }, Fit: cli.Fit{Optional: !expires}},
		cli.Column[row]{Title: "STATUS", Holds: holds.Essential, Value: func(r row) string { return cell(r.Status, statusWidth) }},
		cli.Column[row]{Title: "VALUE", Value: func(r row) string { return cell(r.Payload, valueWidth) }},
	)
	if slices.ContainsFunc(rows, func(r row) bool { return kinds.IsDeleting(r.Resource) }) {
		state := func(r row) string { return Deletion(r.Resource, p.Now) }
		columns = append(columns, cli.Column[row]{Title: "DELETION", Value: state, Fit: cli.Fit{Below: true}})
	}
	return cli.PrintList(p, cli.View[row]{Columns: columns}, rows)
}

// Deletion says how long the deletion of a resource has taken so far, and what it waits for. It returns "" for other resources.
func Deletion(r *api.Resource, now time.Time) string {
	if !kinds.IsDeleting(r) {
		return ""
	}

	text := "being deleted for " + display.Age(r.DeletedAt, now)
	if what := command.WaitsFor(r); what != "" {
		text += "; waits for " + what
	}
	return text
}

// expiry says when a resource expires, unless it is renewed.
func expiry(r *api.Resource, now time.Time) string {
	switch {
	case r.TTL == nil && r.SessionID != "":
		return "with session"
	case r.TTL == nil:
		return "-"
	}

	// The time to live begins with the last change of the spec, whose time is known only if no change of the status has followed.
	// A resource that has outlived it has been renewed, and only the leader knows when.
	changedAt, err := types.TimestampFromProto(r.Meta.UpdatedAt)
	left := min(kinds.TTL(r), changedAt.Add(kinds.TTL(r)).Sub(now))
	if err != nil || r.Meta.SpecVersion.Index != r.Meta.Version.Index || left < time.Second {
		return "TTL " + display.Duration(kinds.TTL(r))
	}

	unit := time.Second
	switch {
	case left >= 48*time.Hour:
		unit = 24 * time.Hour
	case left >= 2*time.Minute:
		unit = time.Minute
	}
	return "in " + display.Duration(left.Truncate(unit))
}

// summary returns the first fields of an object, and counts the others, as in "color=red size=3 +5". It cuts other values.
func summary(a *types.Any, width int) string {
	var fields map[string]any
	if data, ok := jsonIn(a); ok {
		tree, _ := jsonvalue.Decode(data) // what cannot be decoded has no fields
		fields, _ = tree.(map[string]any)
	}
	if len(fields) == 0 {
		return cli.Cut(command.ValueText(a), width)
	}

	text := ""
	for i, key := range slices.Sorted(maps.Keys(fields)) {
		field := key + "=" + briefly(fields[key])
		switch {
		case i == 0:
			text = cli.Cut(field, width)
		case utf8.RuneCountInString(text+" "+field) <= width:
			text += " " + field
		default:
			return fmt.Sprintf("%s +%d", text, len(fields)-i)
		}
	}
	return text
}

func briefly(value any) string {
	switch v := value.(type) {
	case map[string]any:
		if len(v) > 0 {
			return "{…}"
		}
	case []any:
		if len(v) > 0 {
			return "[…]"
		}
	case string:
		return cmp.Or(v, `""`)
	}
	return string(jsonvalue.Encode(value))
}
