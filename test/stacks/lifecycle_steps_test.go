package stacks_test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	gocmp "github.com/google/go-cmp/cmp"
)

// The methods in this file are the steps of a lifecycle, in pairs: the first returns the arguments of ctl,
// and the second checks the result.

// deployFiles deploys the current files.
func (l *lifecycle) deployFiles() []string {
	return append([]string{"stack", "deploy", "--history", keptReleases, appStack}, l.files...)
}

func (l *lifecycle) checkFirstRelease(d stepResult) {
	l.checkRelease(d)
	if l.size = len(inStack(appStack, d.after)); l.size != len(d.changes) || int(l.releases[0].Created) != l.size {
		l.t.Errorf("ctl reported %d objects of the first release, but there are %d: %v", len(d.changes), l.size, d.changes)
	}
	l.wantSettings(settings(1), l.app.changed, sidecar)
	l.unchanged("the same files again", func() { l.says(l.run(0, l.deployFiles()...).Err, "nothing to change\n") })
}

// deployWith adds a file and deploys all.
func (l *lifecycle) deployWith(file string) func(*lifecycle) []string {
	return func(*lifecycle) []string {
		flags := l.copyFiles(file)
		l.published, l.files = append(l.published, flags...), append(l.files, flags...)
		return l.deployFiles()
	}
}

// checkRelease checks that a step created the next release, and that the stack matches its files.
func (l *lifecycle) checkRelease(d stepResult) {
	l.addRelease(d, 0)
	l.wantFilesDeployed()
	l.past[l.last().Number] = pastRelease{slices.Clone(l.files), l.services()}
}

func (l *lifecycle) wantFilesDeployed() {
	l.t.Helper()
	if out := l.run(0, append([]string{"stack", "diff", appStack}, l.files...)...).Out; out != "" {
		l.t.Errorf("the stack differs from its files:\n%s", out)
	}
}

// diffFiles changes one service, the config, and the secrets that have a file, and compares the new files
// with the stack.
func (l *lifecycle) diffFiles() []string {
	l.writeData(2)
	l.files = append(l.files, "-c", l.write("change.yml", l.app.change))
	return append([]string{"stack", "diff", "--output", "name", appStack}, l.files...)
}

func (l *lifecycle) checkPrediction(d stepResult) {
	l.wantNoChange(d)
	l.predicted = strings.Fields(d.out)
	slices.Sort(l.predicted)
	for _, name := range []string{l.app.changed, sidecar, "app_settings"} {
		if !slices.Contains(l.predicted, name) {
			l.t.Errorf("the diff does not list %s, which would change: %q", name, l.predicted)
		}
	}
}

func (l *lifecycle) checkChange(d stepResult) {
	l.addRelease(d, 0)
	l.wantFilesDeployed()
	if diff := gocmp.Diff(l.predicted, d.names()); diff != "" {
		l.t.Errorf("the deployment changed other objects than the diff had listed (-diff +changed)\n%s", diff)
	}
	for key, o := range d.after {
		// A changed config or secret is a new object, and the old one gets another name; a service is updated.
		if what := d.changes[o.ID]; what != "" && (what == "updated") != (strings.HasPrefix(key, "service ") || o.Name != o.Own) {
			l.t.Errorf("%s was %s", key, what)
		}
	}
	l.wantSettings(settings(2), l.app.changed, sidecar)
}

func (l *lifecycle) diffReleases() []string {
	return []string{"stack", "diff", appStack, "--from", "1", "--to", fmt.Sprint(l.last().Number)}
}

func (l *lifecycle) checkReleaseDiff(d stepResult) {
	l.wantNoChange(d)
	l.says(d.out, digest(settings(1))+" → "+digest(settings(2)),
		"service "+l.app.changed+" ", "service "+sidecar+" ", "config app_settings ")
	secret := regexp.MustCompile(`(?m)^~ secret .* changed\n  ~ data   "[0-9a-f]{12}" → "[0-9a-f]{12}"$`)
	if len(l.app.extra) > 0 && !secret.MatchString(d.out) {
		l.t.Errorf("the diff does not show that the secret changed:\n%s", d.out)
	}
}

// rollback returns to the previous release. ctl is not given its number: if the rollback were done twice,
// there would be one more release.
func (l *lifecycle) rollback() []string {
	l.restoreFiles(l.last().Number - 1)
	return []string{"stack", "rollback", "--history", keptReleases, appStack}
}

// restoreFirst returns to the first release.
func (l *lifecycle) restoreFirst() []string {
	l.restoreFiles(1)
	return []string{"stack", "rollback", "--history", keptReleases, appStack, "--to", "1"}
}

func (l *lifecycle) checkRollback(d stepResult) {
	l.addRelease(d, l.restored)
	l.wantRestored()
}

// checkRepair checks that a deployment restored the stack after a change by hand.
func (l *lifecycle) checkRepair(d stepResult) {
	l.addRelease(d, 0)
	l.wantRestored()
	if names := d.names(); !slices.Equal(names, []string{l.app.changed}) {
		l.t.Errorf("%q changed, want only the service that was changed by hand", names)
	}
}

// wantRestored checks that the stack is the same as in the restored release.
func (l *lifecycle) wantRestored() {
	l.t.Helper()
	if diff := gocmp.Diff(l.past[l.restored].services, l.services()); diff != "" {
		l.t.Errorf("the services are not those of release %d (-want +got)\n%s", l.restored, diff)
	}
	l.wantSettings(settings(1), l.app.changed, sidecar)
	l.wantFilesDeployed()
}

func (l *lifecycle) listReleases() []string { return []string{"stack", "history", appStack} }

func (l *lifecycle) checkHistory(d stepResult) {
	l.wantNoChange(d)
	if n := strings.Count(d.out, "\n"); n != 1+len(l.releases) {
		l.t.Errorf("%d lines, want a header and %d releases:\n%s", n, len(l.releases), d.out)
	}
	for _, r := range l.releases {
		if !r.row().MatchString(d.out) {
			l.t.Errorf("no row for release %d matches %s in\n%s", r.Number, r.row(), d.out)
		}
	}
}

func (l *lifecycle) printRelease() []string {
	return []string{"stack", "get", appStack, fmt.Sprint(l.restored)}
}

// checkPrintedRelease deploys the files that ctl printed for the restored release, which must change nothing.
func (l *lifecycle) checkPrintedRelease(d stepResult) {
	l.wantNoChange(d)
	l.says(d.out, settings(1))
	l.unchanged("the printed release", func() {
		r := l.input(0, d.out, "stack", "deploy", "-c", "-", appStack)
		l.says(r.Err, "nothing to change\n")
		l.says(r.Out, fmt.Sprintf("release %d\n", l.last().Number))
	})
}

func (l *lifecycle) listStacks() []string { return []string{"stack", "ls"} }

func (l *lifecycle) checkStackList(d stepResult) {
	l.wantNoChange(d)
	mine := inStack(appStack, d.after)
	row := fmt.Sprintf(`(?m)^%s +%d +pending +%d +%d +%d +%d +\d+[smh] +down$`, appStack, l.last().Number,
		len(ofKind("service", mine)), len(ofKind("network", mine)), len(ofKind("secret", mine)), len(ofKind("config", mine)))
	if strings.Count(d.out, "\n") != 2 || !regexp.MustCompile(row).MatchString(d.out) {
		l.t.Errorf("no row for the stack matches %s in\n%s", row, d.out)
	}
}

// scale changes a service directly instead of through the stack.
func (l *lifecycle) scale() []string {
	return []string{"service", "scale", fmt.Sprintf("%s=%d", l.app.changed, handScale)}
}

func (l *lifecycle) checkScale(d stepResult) {
	key := "service " + l.app.changed
	l.wantUpdated(d.before, d.after, key)
	l.wantSame("scaling one service also", without(d.before, l.app.changed), without(d.after, l.app.changed))
	if was, is := d.before[key].Generation, d.after[key].Generation; is != was+1 {
		l.t.Errorf("%s was changed %d times, want once", key, is-was)
	}
}

func (l *lifecycle) diffLive() []string { return []string{"stack", "diff", appStack} }

func (l *lifecycle) checkDrift(d stepResult) {
	l.wantNoChange(d)
	lines := strings.Split(strings.TrimSpace(d.out), "\n")
	if len(lines) != 2 || !strings.HasPrefix(lines[0], "~ service "+l.app.changed+" ") ||
		!strings.Contains(lines[1], "spec.replicated.replicas ") ||
		!strings.HasSuffix(lines[1], fmt.Sprintf(` → "%d"`, handScale)) {
		l.t.Errorf("want a diff of one service's replicas only:\n%s", d.out)
	}
}

// deployLess deploys the published files alone, with --prune=false, so that the other objects are kept.
func (l *lifecycle) deployLess() []string {
	l.files = l.published
	return append([]string{"stack", "deploy", "--prune=false", "--history", keptReleases, appStack}, l.files...)
}

func (l *lifecycle) checkRestKept(d stepResult) {
	l.addRelease(d, 0)
	if names := d.names(); !slices.Equal(names, []string{l.app.changed}) {
		l.t.Errorf("%q changed, want only the service that no longer has the config", names)
	}
	if l.services()[sidecar] != l.past[l.restored].services[sidecar] {
		l.t.Errorf("%s changed", sidecar)
	}
	l.wantSettings("", l.app.changed)
	l.wantSettings(settings(1), sidecar)
}

func (l *lifecycle) removeOnly() []string { return []string{"stack", "rm", "--keep-history", appStack} }

// checkUninstall checks that secrets and configs are kept unchanged, because releases refer to them.
func (l *lifecycle) checkUninstall(d stepResult) {
	l.wantReported(d)
	l.last().Status = "uninstalled"
	kept := ofKind("secret", inStack(appStack, d.before))
	maps.Copy(kept, ofKind("config", inStack(appStack, d.before)))
	l.wantSame("the removal that keeps the history", kept, inStack(appStack, d.after))
}

// prune deploys the published files alone, and keeps no older releases.
func (l *lifecycle) prune() []string {
	l.files = l.published
	return append([]string{"stack", "deploy", "--history", "1", appStack}, l.files...)
}

func (l *lifecycle) checkPrune(d stepResult) {
	l.addRelease(d, 0)
	l.wantFilesDeployed()
	l.releases = l.releases[len(l.releases)-1:]
	// What remains is what the published files define: all objects of the first release except the sidecar
	// and the config. Secrets and configs that only removed releases referred to are gone.
	left := inStack(appStack, d.after)
	if len(left) != l.size-2 {
		l.t.Errorf("%d objects remain, want %d: %v", len(left), l.size-2, left)
	}
	for key := range left {
		if strings.Contains(key, "sidecar") || strings.Contains(key, "settings") {
			l.t.Errorf("%s was not removed", key)
		}
	}
	l.wantSettings("", l.app.changed)
}

func (l *lifecycle) remove() []string { return []string{"stack", "rm", appStack} }

func (l *lifecycle) checkRemoval(d stepResult) {
	l.wantReported(d)
	l.releases = nil
	if left := inStack(appStack, d.after); len(left) > 0 {
		l.t.Errorf("objects were not removed: %v", left)
	}
	for _, verb := range []string{"services", "history", "rm"} {
		l.run(7, "stack", verb, appStack)
	}
}
