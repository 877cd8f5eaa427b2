package page

import (
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/internal/ca"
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
	At    *types.Timestamp // the time that Text gives as a relative one, if any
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
	at := timestamp(until)
	when := relative(at, now)
	switch {
	case until.Before(now):
		return upkeepRow{what, state{bad, "expired"}, "expired " + when, at}
	case until.Sub(now) < notice:
		return upkeepRow{what, state{warn, "expires soon"}, "expires " + when, at}
	}
	return upkeepRow{what, state{good, "valid"}, "expires " + when, at}
}

// backups describes the newest backup that a manager has made by itself.
func backups(members []*holdfast.Member, now time.Time) upkeepRow {
	const what = "Backups"
	var newest *holdfast.Member
	for _, m := range members {
		if reason := m.Upkeep.GetBackupError(); reason != "" {
			return upkeepRow{what, state{warn, "failing"}, m.Hostname + ": " + reason, nil}
		}
		isNewer := newest == nil || timeOf(m.Upkeep.GetLastBackup()).After(timeOf(newest.Upkeep.LastBackup))
		if m.Upkeep.GetBackupEvery() != nil && isNewer {
			newest = m
		}
	}
	if newest == nil && slices.ContainsFunc(members, func(m *holdfast.Member) bool { return m.Upkeep == nil }) {
		return upkeepRow{what, state{idle, "unknown"}, "not all managers have reported", nil}
	}
	if newest == nil {
		return upkeepRow{what, state{idle, "not scheduled"}, "to schedule backups, start managerd with --backup-dir", nil}
	}
	u := newest.Upkeep
	if u.LastBackup == nil {
		return upkeepRow{what, state{warn, "none yet"}, "for the reason, see the log of " + newest.Hostname, nil}
	}
	text := "made " + relative(u.LastBackup, now) + " by " + newest.Hostname
	if now.Sub(timeOf(u.LastBackup)) > 2*time.Duration(u.BackupEvery.Seconds)*time.Second { // as in the manager's log
		return upkeepRow{what, state{warn, "overdue"}, text, u.LastBackup}
	}
	return upkeepRow{what, state{good, "up to date"}, text, u.LastBackup}
}
