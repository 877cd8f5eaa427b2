package engines

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/model/servicespec"
	"holdfast/internal/testsupport/compat"
	"holdfast/internal/testsupport/prereq"
	"holdfast/internal/wire/descriptors"
)

// setting is a row of the table. It is tried in two rounds: a service is created with the first value of each pick, and is then changed to
// the second one.
type setting struct {
	// fields names the fields of the row, such as "task.restart: delay window; sticky". Those of networks begin with "network".
	fields string
	set    func(*trial) // edits the spec, and creates what it refers to
	check  func(*trial) // looks for the effect

	warns   [2]string // by round: parts of the warnings that the user must get, separated by |. Any other warning is a fault.
	refused [2]string // by round: a part of the error, if the managers must refuse the spec
	since   int       // engines before this version must ignore the field, and the user must be warned
	needs   int       // engines before this version must get no task with the field
	mended  [2]int    // from this major and minor version on, engines need none of the warnings
	unseen  string    // why the effect may not be visible on this machine. check then follows the field as far as it can.
}

// settingGroup is the rows that share a service.
type settingGroup struct {
	name string
	rows []setting

	fixed  bool // a row has needed a fix or a warning, so CI runs the group
	grpc   bool // Docker's API lacks one of the fields. The spec is sent by gRPC, and the warnings are those of ctl.
	ownBed func(*testing.T) *bed
}

func one(name string, row setting) settingGroup {
	return settingGroup{name: name, rows: []setting{row}}
}

func (g settingGroup) inCI() settingGroup   { g.fixed = true; return g }
func (g settingGroup) byGRPC() settingGroup { g.grpc = true; return g }

// alone gives a group its own cluster, because it disturbs the nodes.
func (g settingGroup) alone() settingGroup { g.ownBed = newBed; return g }

// settings is the table.
func settings() []settingGroup {
	return slices.Concat(
		nodeSettings(), jobSettings(), aliasSettings(), discoverySettings(), placementSettings(), volumeSettings(), containerSettings(),
		droppedSettings(), networkSettings(), portSettings(), stopSettings(), restartSettings(), rolloutSettings("update"),
		rolloutSettings("rollback"), canarySettings(), serviceSettings(),
	)
}

func (s setting) paths() (all []string) {
	for part := range strings.SplitSeq(s.fields, ";") {
		prefix, names, nested := strings.Cut(strings.TrimSpace(part), ":")
		if !nested {
			all = append(all, strings.Fields(part)...)
		}
		for name := range strings.FieldsSeq(names) {
			all = append(all, prefix+"."+name)
		}
	}
	return all
}

// specField is a field without fields of its own.
type specField struct {
	of   protoreflect.MessageDescriptor
	path compat.FieldPath
}

// specFields returns the fields of the specs of services and networks, by their names in the table.
func specFields(t *testing.T) map[string]specField {
	t.Helper()
	files, err := descriptors.New()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]specField{}
	for prefix, message := range map[string]protoreflect.FullName{"": "ServiceSpec", "network.": "NetworkSpec"} {
		kind, err := files.FindMessageByName("docker.swarmkit.v1." + message)
		if err != nil {
			t.Fatal(err)
		}
		last := ""
		for _, path := range compat.AllFields(kind.Descriptor()) { // a field follows those below it
			var names []string
			for _, f := range path {
				names = append(names, string(f.Name()))
			}
			name := prefix + strings.Join(names, ".")
			if !strings.HasPrefix(last, name+".") {
				all[name] = specField{kind.Descriptor(), path}
			}
			last = name
		}
	}
	return all
}

// TestEveryFieldHasARow needs no engine. TestSettings verifies that a row really sets the fields that it names.
func TestEveryFieldHasARow(t *testing.T) {
	t.Parallel()
	fields, missing := specFields(t), specFields(t)
	for _, g := range settings() {
		for _, row := range g.rows {
			for _, name := range row.paths() {
				if _, exists := fields[name]; !exists {
					t.Errorf("the group %s names %s, which is not a field", g.name, name)
				}
				delete(missing, name)
			}
			if row.check == nil && (row.refused[0] == "" || row.refused[1] == "") {
				t.Errorf("the row %q checks nothing", row.fields)
			}
		}
	}
	for name := range missing {
		t.Errorf("%s has no row: add one to settings", name)
	}
}

// TestSettings runs the table on real engines. Without HOLDFAST_SOAK, it runs only the groups that have needed a fix or a warning.
func TestSettings(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	shared, fields := newBed(t), specFields(t)
	for _, g := range onEngine(shared.version, settings()) {
		needsNewerEngine := slices.ContainsFunc(g.rows, func(row setting) bool { return row.since > shared.version })
		if !g.fixed && !needsNewerEngine && os.Getenv("HOLDFAST_SOAK") == "" {
			continue
		}
		t.Run(g.name, func(t *testing.T) {
			t.Parallel()
			b := shared
			if g.ownBed != nil {
				b = g.ownBed(t)
			}
			g.try(newTrial(t, b, g), fields)
		})
	}
}

// onEngine moves the rows that an engine is too old for into groups of their own, whose tasks must wait.
func onEngine(version int, groups []settingGroup) (all []settingGroup) {
	for _, g := range groups {
		var usable, waiting []setting
		for _, row := range g.rows {
			if row.needs <= version {
				usable = append(usable, row)
				continue
			}
			row.check = func(x *trial) {
				if x.changed { // the first value of a row may be a default
					x.fails("without Engine")
				}
			}
			waiting = append(waiting, row)
		}

		if len(waiting) > 0 {
			all = append(all, settingGroup{name: g.name + "-waiting", rows: waiting, fixed: true, grpc: g.grpc})
		}
		g.rows = usable
		all = append(all, g)
	}
	return all
}

// try runs both rounds.
func (g settingGroup) try(x *trial, fields map[string]specField) {
	defer x.end()
	ignored := map[string]bool{} // the rows that have had no effect because the engines are too old
	for round, name := range []string{"created", "changed"} {
		x.begin(round == 1)
		refusal := ""
		for _, row := range g.rows {
			g.apply(x, row)
			refusal += row.refused[round]
		}
		if err := x.send(); (err != nil) != (refusal != "") || !strings.Contains(fmt.Sprint(err), refusal) {
			x.t.Fatalf("%s: got the error %v, want %q", name, err, refusal)
		}
		heard := g.checkWarnings(x, round)
		for _, row := range g.rows {
			if row.refused[round] != "" {
				continue
			}
			row.check(x)
			if faults := x.takeFaults(); len(faults) > 0 && row.since > x.version && slices.Contains(heard, row.since) {
				ignored[row.fields] = true
			} else if len(faults) > 0 {
				x.t.Errorf("%s: %s: %s\n%s", name, row.fields, strings.Join(faults, "; "), x.describe())
			}
		}
	}
	for _, row := range g.rows {
		row.conclude(x, fields, ignored[row.fields])
	}
}

// apply lets a row edit the spec. All rows of a group change at once, so it verifies that this row alone would also replace the tasks.
func (g settingGroup) apply(x *trial, row setting) {
	before := x.spec.Task.Copy()
	row.set(x)
	if len(g.rows) > 1 && !before.Equal(&x.spec.Task) && row.warns[1] == "" {
		x.differs[row.fields] = x.differs[row.fields] || !servicespec.SameWork(before, &x.spec.Task)
	}
}

// hasMended reports whether the engines have reached a version, unless that is zero.
func (b *bed) hasMended(since [2]int) bool {
	return since[0] > 0 && slices.Compare([]int{b.version, b.minor}, since[:]) >= 0
}

// checkWarnings compares the warnings of a round with those of the rows. It returns the engine versions that warnings ask for.
func (g settingGroup) checkWarnings(x *trial, round int) (versions []int) {
	rest := slices.Clone(x.warnings)
	take := func(part string) bool {
		n := len(rest)
		rest = slices.DeleteFunc(rest, func(w string) bool { return strings.Contains(w, part) })
		return len(rest) < n
	}
	for _, row := range g.rows {
		for part := range strings.SplitSeq(row.warns[round], "|") {
			if part != "" && !x.hasMended(row.mended) && !take(part) {
				x.t.Errorf("%s: no warning in round %d says %q: %q", row.fields, round+1, part, x.warnings)
			}
		}
		if row.since > x.version && take(fmt.Sprintf("has no effect before Engine %d", row.since)) {
			versions = append(versions, row.since)
		}
	}
	if len(rest) > 0 {
		x.t.Errorf("round %d has unexpected warnings: %q", round+1, rest)
	}
	return versions
}

// conclude judges a row after both rounds.
func (s setting) conclude(x *trial, fields map[string]specField, ignored bool) {
	for _, name := range s.paths() {
		if !x.hasSet(fields[name]) {
			x.t.Errorf("no round has set %s", name)
		}
	}
	if differs, compared := x.differs[s.fields]; compared && !differs {
		x.t.Errorf("%s: a change of this row alone would replace no task", s.fields)
	}
	switch {
	case s.since > x.version && !ignored:
		x.t.Errorf("%s: Engine %d must ignore it with a warning, but it has taken effect or the warning is missing", s.fields, x.version)
	case ignored:
		x.t.Logf("%s: ignored with a warning, because it needs Engine %d", s.fields, s.since)
	case s.unseen != "":
		x.t.Logf("%s: the effect itself is not checked: %s", s.fields, s.unseen)
	}
}
