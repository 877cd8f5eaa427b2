package schedule

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

// splitZone returns the time zone that a schedule names at its beginning, or "", and the rest.
func splitZone(text string) (zone, rest string) {
	if found := regexp.MustCompile(`^\s*(?:CRON_)?TZ=(\S+)\s+(.*)$`).FindStringSubmatch(text); found != nil {
		return found[1], found[2]
	}
	return "", text
}

// withoutWeekday7 writes Sunday as 0, which is the only number that the parser knows for it.
func withoutWeekday7(text string) string {
	const weekday, sunday = 4, 7
	fields := strings.Fields(text)
	if len(fields) != weekday+1 || !strings.Contains(fields[weekday], "7") {
		return text
	}
	items := strings.Split(fields[weekday], ",")
	for i, item := range items {
		found := regexp.MustCompile(`^(?:([0-7])-)?7(?:/([1-7]))?$`).FindStringSubmatch(item)
		if found == nil {
			continue
		}
		first, _ := strconv.Atoi(cmp.Or(found[1], "7")) // the pattern has checked both
		step, _ := strconv.Atoi(cmp.Or(found[2], "1"))
		var days []string
		for day := first; day <= sunday; day += step {
			days = append(days, strconv.Itoa(day%sunday))
		}
		items[i] = strings.Join(days, ",")
	}
	if changed := strings.Join(items, ","); changed != fields[weekday] {
		return strings.Join(append(fields[:weekday], changed), " ")
	}
	return text
}
