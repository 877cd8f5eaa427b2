package localvolume

import (
	"fmt"
	"time"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/terminal/cli"
	"holdfast/internal/terminal/display"
)

// logInterval is the time between two lines of progress where no line can be replaced.
const logInterval = 10 * time.Second

// eraseLine moves a terminal's cursor back, and deletes what follows it.
const eraseLine = "\r\x1b[K"

// progress shows how a copy goes, on standard error.
type progress struct {
	env        *command.Env
	isTerminal bool
	isDrawn    bool // the cursor is at the end of a line of progress

	last     holdfast.VolumeProgress // the one in the last line
	loggedAt time.Time
}

func newProgress(env *command.Env) *progress {
	return &progress{env: env, isTerminal: cli.IsTerminal(env.Streams.Err), loggedAt: time.Now()}
}

func (p *progress) show(r *holdfast.ContainerResponse) {
	switch copied := r.Result.GetCopied(); {
	case p.env.Quiet():
	case r.Notice != "":
		p.note(r.Notice)
	case copied != nil:
		p.note(fmt.Sprintf("copied the volume %s: %s, %s", copied.Name, display.Count(int(copied.Files), "file"), display.Size(copied.Bytes)))
	case r.Progress != nil:
		p.update(r.Progress)
	}
}

func (p *progress) note(text string) {
	p.clear()
	if !p.env.Quiet() {
		p.env.Notef("%s", text)
	}
}

func (p *progress) clear() {
	if p.isDrawn {
		fmt.Fprint(p.env.Streams.Err, eraseLine) //nolint:errcheck // there is nowhere to report it
		p.isDrawn = false
	}
}

func (p *progress) update(now *holdfast.VolumeProgress) {
	if now.Volume != p.last.Volume { // the first report comes about a second after the start
		p.last, p.loggedAt = holdfast.VolumeProgress{Volume: now.Volume}, time.Now().Add(-time.Second)
	}
	took := time.Since(p.loggedAt)
	if !p.isTerminal && took < logInterval {
		return
	}

	line := describe(now, float64(now.Bytes-p.last.Bytes)/max(took, time.Second).Seconds())
	p.last, p.loggedAt = *now, time.Now()
	if !p.isTerminal {
		p.env.Notef("%s", line)
		return
	}

	if width, _ := p.env.Streams.ErrSize(p.env.Lookup); width > 0 {
		line = cli.Cut(line, width-1)
	}
	fmt.Fprint(p.env.Streams.Err, eraseLine+cli.Clean(line)) //nolint:errcheck // there is nowhere to report it
	p.isDrawn = true
}

// describe words the progress of a copy. The total is an estimate, which an archive of small files can exceed.
func describe(p *holdfast.VolumeProgress, bytesPerSecond float64) string {
	size := display.Size(p.Bytes)
	if p.Total > p.Bytes {
		size += " of about " + display.Size(p.Total)
	}
	return fmt.Sprintf("copying %s: %s, %s/s", p.Volume, size, display.Size(int64(bytesPerSecond)))
}
