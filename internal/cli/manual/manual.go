// Package manual names the pages of the manual in messages, so that the reader can open them.
//
//	hint := "see " + manual.Section("A disk is full", "operate/runbooks.md")
package manual

import "fmt"

// Page returns where a page of docs/ is installed. Packages put it under /usr, and archives and make install under /usr/local. The result
// names both, because a manager's message is often read on another machine.
func Page(name string) string {
	return "/usr/share/doc/holdfast/docs/" + name + " (or under /usr/local)"
}

// Section returns the title of a section, and where its page is installed.
func Section(title, page string) string { return fmt.Sprintf("%q in %s", title, Page(page)) }
