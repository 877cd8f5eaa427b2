package ui

import (
	"errors"
	"fmt"
	"html"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/pkg/browser"

	"holdfast/cmd/ctl/internal/command"
)

// openBrowser opens an address without waiting for the browser. Other users can read the arguments of a process, so the browser is given
// a private file that leads to the address. remove removes that file.
func openBrowser(env *command.Env, url string) (remove func()) {
	failed := func(err error) { env.Notef("cannot start a browser: %v; open the URL manually", err) }
	x, _ := env.Lookup("DISPLAY")
	wayland, _ := env.Lookup("WAYLAND_DISPLAY")
	if runtime.GOOS == "linux" && x+wayland == "" { // xdg-open would start a text browser
		failed(errors.New("there is no display"))
		return func() {}
	}
	f, err := os.CreateTemp("", "ctl-ui-*.html")
	if err != nil {
		failed(err)
		return func() {}
	}
	remove = sync.OnceFunc(func() { os.Remove(f.Name()) }) //nolint:errcheck // the address in it is of no use once ctl has ended
	time.AfterFunc(time.Minute, remove)                    // ctl may be killed later
	_, err = fmt.Fprintf(f, `<!doctype html><meta http-equiv="refresh" content="0;url=%s"><title>Holdfast</title>`, html.EscapeString(url))
	if err = errors.Join(err, f.Close()); err != nil {
		failed(err)
		return remove
	}
	go func() {
		if err := browser.OpenFile(f.Name()); err != nil {
			failed(err)
		}
	}()
	return remove
}
