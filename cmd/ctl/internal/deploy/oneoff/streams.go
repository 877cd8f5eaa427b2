package oneoff

import (
	"os"

	"holdfast/cmd/ctl/internal/command"
)

// warnOfOutputFile warns if the output goes to a file, which the user probably takes for a backup.
func warnOfOutputFile(env *command.Env) {
	file, ok := env.Streams.Out.(*os.File)
	if !ok {
		return
	}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
		env.Notef("warning: if the node's disk fills up, the engine drops output without an error; " +
			"for a backup, use ctl service exec, which has no log in between")
	}
}

// input warns once if the user passes data to the command, which does not get it.
//
// A pipe alone says nothing, because CI gives one to every command. And input never reads, because the data may be meant for a later
// command, as in "curl | sh" or a "while read" loop.
type input struct {
	env       *command.Env
	hasWarned bool
}

// check warns if data is waiting.
func (in *input) check() { in.warnIf(hasData) }

// checkLast also warns if a slow program in front of ctl has not printed anything yet.
func (in *input) checkLast() {
	in.warnIf(hasProducer)
	in.warnIf(hasData)
}

func (in *input) warnIf(isMeant func(*os.File) bool) {
	if file, ok := in.env.Streams.In.(*os.File); ok && !in.hasWarned && isMeant(file) {
		in.hasWarned = true
		in.env.Notef("warning: the command does not get the standard input; for that, use ctl service exec -i")
	}
}

func hasData(file *os.File) bool {
	info, err := file.Stat()
	if err != nil {
		return false
	}

	// On macOS, the size of a pipe is the number of bytes that wait in it.
	isPipe := info.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0
	if isPipe {
		return info.Size() > 0 || hasUnreadBytes(file)
	}
	return info.Mode().IsRegular() && info.Size() > 0
}
