package page

import (
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/ca"
)

// When the end of a certificate that nobody renews is a problem.
const (
	authorityNotice = 30 * 24 * time.Hour
	userNotice      = 7 * 24 * time.Hour
)

// upkeepRow says how old the backups are, or how long a certificate lasts.
type upkeepRow struct {
	What  string
	State state
	Text  string
}

func upkeepOf(q *request, members []*holdfast.Member) []upkeepRow {
	rows := []upkeepRow{backups(members, q.At)}
	if until, err := ca.Expiry(q.cluster.RootCA.CACert); err == nil {
		rows = append(rows, certificate("Root CA certificate", until, authorityNotice, q.At))
	}
	var soonest *holdfast.Upkeep
	for _, m := range members {
		// What a lost manager has reported last is no longer news.
		if u := m.Upkeep; u != nil && m.Reachable && (soonest == nil || u.CertificateUntil.Compare(soonest.CertificateUntil) < 0) {
			soonest = u
		}
	}
	if soonest != nil {
		until := timeOf(soonest.CertificateUntil)
		overdue := until.Sub(timeOf(soonest.CertificateFrom)) / 10 // managers renew theirs when a fifth is left, at the latest
		rows = append(rows, certificate("Managers' certificates", until, overdue, q.At))
	}
	if user := q.server.cfg.User; user != nil {
		notice := min(userNotice, user.Valid.Until.Sub(user.Valid.From)/10)
		rows = append(rows, certificate("Your certificate", user.Valid.Until, notice, q.At))
	}
	return rows
}

func certificate(what string, until time.Time, notice time.Duration, now time.Time) upkeepRow {
	when := relative(timestamp(until), now)
	switch {
	case until.Before(now):
		return upkeepRow{what, state{bad, "expired"}, "expired " + when}
	case until.Sub(now) < notice:
		return upkeepRow{what, state{warn, "expires soon"}, "expires " + when}
	}
	return upkeepRow{what, state{good, "valid"}, "expires " + when}
}

// backups describes the newest backup that a manager has made by itself.
func backups(members []*holdfast.Member, now time.Time) upkeepRow {
	const what = "Backups"
	var newest *holdfast.Member
	for _, m := range members {
		if reason := m.Upkeep.GetBackupError(); reason != "" {
			return upkeepRow{what, state{warn, "failing"}, m.Hostname + ": " + reason}
		}
		isNewer := newest == nil || timeOf(m.Upkeep.GetLastBackup()).After(timeOf(newest.Upkeep.LastBackup))
		if m.Upkeep.GetBackupEvery() != nil && isNewer {
			newest = m
		}
	}
	if newest == nil && slices.ContainsFunc(members, func(m *holdfast.Member) bool { return m.Upkeep == nil }) {
		return upkeepRow{what, state{idle, "unknown"}, "not all managers have reported"}
	}
	if newest == nil {
		return upkeepRow{what, state{idle, "not scheduled"}, "to schedule backups, start managerd with --backup-dir"}
	}
	u := newest.Upkeep
	if u.LastBackup == nil {
		return upkeepRow{what, state{warn, "none yet"}, "for the reason, see the log of " + newest.Hostname}
	}
	text := "made " + relative(u.LastBackup, now) + " by " + newest.Hostname
	if now.Sub(timeOf(u.LastBackup)) > 2*time.Duration(u.BackupEvery.Seconds)*time.Second { // as in the manager's log
		return upkeepRow{what, state{warn, "overdue"}, text}
	}
	return upkeepRow{what, state{good, "up to date"}, text}
}
