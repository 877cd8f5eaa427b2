package oneoff

import (
	"context"
	"io"
	"os"
	"time"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

// How long ctl waits for a program in front of it that has printed nothing yet. A shell waits for that program anyway.
const (
	producerPatienceBefore = 2 * time.Second
	producerPatienceAfter  = 10 * time.Second
)

const hintInput = "to pass the input to the command, add -i; to run it without, add </dev/null"

// unusedInput is the standard input of ctl if the command does not get it. Data in it means that the user has forgotten -i.
//
// A pipe alone says nothing, because CI gives one to every command. And unusedInput never reads, because the data may be meant for a later
// command, as in "curl | sh" or a "while read" loop.
type unusedInput struct {
	file *os.File // nil if there is nothing to check
}

func newUnusedInput(env *command.Env, o Options) unusedInput {
	if file, ok := env.Streams.In.(*os.File); ok && !o.Interactive {
		return unusedInput{file}
	}
	return unusedInput{}
}

// checkBefore refuses to start the command if data is waiting.
func (in unusedInput) checkBefore(ctx context.Context) error {
	if in.awaitData(ctx, producerPatienceBefore) {
		return &cli.UsageError{Msg: "there is data on the standard input, which the command would not get", Hint: hintInput}
	}
	return nil
}

// checkAfter fails if data has arrived since.
func (in unusedInput) checkAfter(ctx context.Context) error {
	if in.awaitData(ctx, producerPatienceAfter) {
		return errkind.New(errkind.Invalid, "the command has run without the data that arrived on the standard input after its start").
			WithHint(hintInput)
	}
	return nil
}

// awaitData reports whether data is waiting. It waits only while another program may still print some.
func (in unusedInput) awaitData(ctx context.Context, patience time.Duration) bool {
	if in.file == nil {
		return false
	}
	for began := time.Now(); !hasData(in.file) && hasProducer(in.file); {
		if time.Since(began) >= patience || pause(ctx) != nil {
			break
		}
	}
	return hasData(in.file)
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
	if !info.Mode().IsRegular() {
		return false
	}

	// An earlier command of a script may have read the file to its end.
	offset, err := file.Seek(0, io.SeekCurrent)
	return err == nil && offset < info.Size()
}
