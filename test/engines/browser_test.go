//go:build !smoke

package engines

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// browser is a tab of headless Chromium.
type browser struct {
	t   *testing.T
	tab context.Context
}

func findChromium(t *testing.T) string {
	t.Helper()
	prereq.Long(t)
	return prereq.Program(t, "chromium", "make chromium")
}

// newBrowser starts a browser that can reach nothing but 127.0.0.1.
func newBrowser(t *testing.T, program string) *browser {
	t.Helper()
	home := testcluster.ShortDir(t)
	process, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(program), chromedp.Env("HOME="+home, "XDG_CONFIG_HOME="+home), chromedp.WSURLReadTimeout(testcluster.Timeout),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0), chromedp.Flag("no-proxy-server", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), chromedp.DisableGPU,
	)...)
	t.Cleanup(stop)
	tab, closeTab := chromedp.NewContext(process)
	t.Cleanup(closeTab)
	if err := chromedp.Do(tab, chromedp.EmulateViewport(1200, 900)); err != nil { // the browser ends with the context of its first action
		t.Fatal(err)
	}
	return &browser{t: t, tab: tab}
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.tab, testcluster.Timeout)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

func (b *browser) open(url string) {
	b.t.Helper()
	b.do(chromedp.Navigate(url))
}

// until waits until an expression is true in the page, which may be loading meanwhile.
func (b *browser) until(expression string) {
	b.t.Helper()
	testcluster.Wait(b.t, expression, func(context.Context) error {
		ctx, cancel := context.WithTimeout(b.tab, testcluster.Timeout)
		defer cancel()
		holds, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`document.readyState != "loading" && Boolean(`+expression+`)`))
		if holds {
			return nil
		}
		text, textErr := chromedp.Run(ctx, chromedp.Evaluate[string]("document.body.innerText"))
		return errors.Join(err, textErr, fmt.Errorf("the page says: %s", strings.Join(strings.Fields(text), " ")))
	})
}

// sees waits until the user can read all the texts at once in the element with a selector.
func (b *browser) sees(selector string, texts ...string) {
	b.t.Helper()
	all := []string{fmt.Sprintf("document.querySelector(%q)?.checkVisibility()", selector)}
	for _, text := range texts {
		all = append(all, fmt.Sprintf(`document.querySelector(%q).innerText.replace(/\s+/g, " ").includes(%q)`, selector, text))
	}
	b.until(strings.Join(all, " && "))
}

// follow follows the first link with a text, with the keyboard.
func (b *browser) follow(text string) {
	b.t.Helper()
	b.until(fmt.Sprintf(`([...document.querySelectorAll("main a")].find(a => a.innerText == %q)?.focus(),
		document.activeElement.innerText == %[1]q)`, text))
	b.press("\r")
}

// click presses the first button with a text, and waits for the page that it leads to.
func (b *browser) click(text string) {
	b.t.Helper()
	b.until(fmt.Sprintf(`([...document.querySelectorAll("main button, main .button")].find(b => b.innerText == %q)?.focus(),
		document.activeElement.innerText == %[1]q)`, text))
	b.submit()
}

// submit presses Enter, and waits for the next page.
func (b *browser) submit() {
	b.t.Helper()
	b.until(`window.isPrevious = true`)
	b.press("\r")
	b.until(`!window.isPrevious`)
}

// press types into the element that has the focus.
func (b *browser) press(keys string) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys))
}
