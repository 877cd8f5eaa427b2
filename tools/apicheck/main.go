// Command apicheck fails if a released Go name of a module is gone or has changed, by the rules of golang.org/x/exp/apidiff.
//
//	apicheck [-record] MODULE-DIR BASELINE
//
// BASELINE.txt lists the module's public packages, and is edited by hand. BASELINE.txtar has their released declarations, and
// -record replaces it if the check passes. It is Go source, because export data is binary and changes with the compiler.
package main

import (
	"errors"
	"flag"
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"io/fs"
	"log"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/txtar"
)

func main() {
	log.SetFlags(0)
	record := flag.Bool("record", false, "if the check passes, record the present names as released")
	flag.Parse()
	if flag.NArg() != 2 {
		log.Fatal("usage: apicheck [-record] MODULE-DIR BASELINE")
	}
	if err := run(flag.Arg(0), flag.Arg(1), *record); err != nil {
		log.Fatalf("%v\napicheck failed; see docs/contribute/compatibility.md", err)
	}
}

func run(dir, baseline string, record bool) error {
	archive, err := txtar.ParseFile(baseline + ".txtar")
	switch {
	case record && errors.Is(err, fs.ErrNotExist): // the module's first release
		archive = &txtar.Archive{}
	case err != nil:
		return err
	case len(archive.Files) == 0:
		return fmt.Errorf("%s.txtar has no packages", baseline)
	}
	released, err := parseRelease(archive)
	if err != nil {
		return err
	}
	present, err := loadModule(dir, released.dependencies())
	if err != nil {
		return err
	}
	if err := errors.Join(checkListed(present, baseline+".txt"), compare(released, present)); err != nil || !record {
		return err
	}
	return os.WriteFile(baseline+".txtar", txtar.Format(declarations(present)), 0o644)
}

// checkListed refuses packages that became public by accident.
func checkListed(present *module, list string) error {
	data, err := os.ReadFile(list)
	if err != nil {
		return err
	}
	listed := strings.Fields(string(data))
	var errs []error
	for _, path := range present.public {
		if !slices.Contains(listed, path) {
			errs = append(errs, fmt.Errorf("%s is a new public package: make it internal or, if users need it, add it to %s", path, list))
		}
	}
	return errors.Join(errs...)
}

// compare returns an error for each incompatible change. Internal types are recorded only so that the rest compiles.
func compare(released *release, present *module) error {
	importer := released.importer(present.types)
	var errs []error
	for _, path := range slices.DeleteFunc(released.paths(), internal) {
		old, err := importer.Import(path)
		if err != nil {
			return err
		}
		if present.types[path] == nil {
			errs = append(errs, fmt.Errorf("%s: removed", path))
			continue
		}
		for _, change := range changes(old, present.types[path]) {
			if !change.Compatible && !raisesFormat(change, old, present.types[path]) {
				errs = append(errs, fmt.Errorf("%s: %s", path, change.Message))
			}
		}
	}
	return errors.Join(errs...)
}

// raisesFormat reports whether a change is the rise of store.Format. That constant was released as the newest format that a build can read,
// so it would be wrong if it kept its value.
func raisesFormat(change apidiff.Change, old, present *types.Package) bool {
	const pkg, name = "holdfast/manager/state/store", "Format"
	if old.Path() != pkg || !strings.HasPrefix(change.Message, name+": value changed") {
		return false
	}
	from, wasConstant := old.Scope().Lookup(name).(*types.Const)
	to, isConstant := present.Scope().Lookup(name).(*types.Const)
	return wasConstant && isConstant && constant.Compare(from.Val(), token.LSS, to.Val())
}
