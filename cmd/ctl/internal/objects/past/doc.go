// Package past implements the commands that read earlier revisions of any kind of object: history, diff and restore, and the flag --at.
package past
