package containerapi

import (
	"cmp"
	"strings"
	"sync/atomic"

	"holdfast/api/holdfast"
)

// detacher finds the detach keys in the input of a command. The engine must not see them: it would print an error, and report the exit
// code 126 for a command that is still running. The docker CLI holds the keys back as well.
type detacher struct {
	keys    []byte // empty if the caller cannot detach
	matched int    // how many of the keys the input has ended with so far
	found   atomic.Bool
}

func newDetacher(o *holdfast.ContainerExec) *detacher {
	if !o.TTY || !o.Stdin {
		return &detacher{}
	}
	return &detacher{keys: parseKeys(cmp.Or(o.DetachKeys, "ctrl-p,ctrl-q"))}
}

// parseKeys returns the bytes of a list such as ctrl-p,x. It returns nil for an invalid list, which the engine refuses.
func parseKeys(list string) (keys []byte) {
	const controls, del = `@abcdefghijklmnopqrstuvwxyz[\]^_`, 127 // the index of a character is the code of its control key
	for key := range strings.SplitSeq(list, ",") {
		name, isControl := strings.CutPrefix(key, "ctrl-")
		switch code := strings.Index(controls, name); {
		case key == "DEL":
			keys = append(keys, del)
		case len(key) == 1:
			keys = append(keys, key[0])
		case isControl && len(name) == 1 && code >= 0:
			keys = append(keys, byte(code)) //nolint:gosec // below 32
		default:
			return nil
		}
	}
	return keys
}

// filter returns the part of some input that is for the command. It holds back what may be the beginning of the keys. As in Docker, the
// byte that ends a partial match does not begin another match.
func (d *detacher) filter(input []byte) (passed []byte) {
	if len(d.keys) == 0 {
		return input
	}
	for _, b := range input {
		if d.matched == len(d.keys) {
			break
		}
		if b == d.keys[d.matched] {
			d.matched++
			continue
		}
		passed, d.matched = append(append(passed, d.keys[:d.matched]...), b), 0
	}
	d.found.Store(d.matched == len(d.keys))
	return passed
}
