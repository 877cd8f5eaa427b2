package supervised

import (
	"fmt"
	"strings"
)

// Summary says how many bytes a command has printed. It is the end of the standard error, and may follow a line that has no newline.
type Summary struct{ Stdout, Stderr int64 }

const summaryFormat = "%d bytes of stdout, %d bytes of stderr\n"

// summaryPrefix has the job's ID, because a command may print the log of another job.
func summaryPrefix(jobID string) string { return "holdfast: end of job " + jobID + ": " }

// Line returns the summary as it appears in the log of a job.
func (s Summary) Line(jobID string) string {
	return summaryPrefix(jobID) + fmt.Sprintf(summaryFormat, s.Stdout, s.Stderr)
}

// CutSummary splits a message of a job's log into the command's output and the summary, which is nil if the message has none.
func CutSummary(message, jobID string) (output string, _ *Summary) {
	output, rest, found := strings.Cut(message, summaryPrefix(jobID))
	if !found {
		return message, nil
	}

	var s Summary
	if _, err := fmt.Sscanf(rest, summaryFormat, &s.Stdout, &s.Stderr); err != nil {
		return message, nil
	}
	return output, &s
}
