package week

import (
	"fmt"
	"slices"
	"strings"
)

// The names that the stack's database can have in the file.
const (
	firstName  = "db"
	secondName = "pg"
)

func isDatabase(c *container) bool { return strings.HasPrefix(c.Image, "db:") }

// volumeName returns the name of the database's volume in the file. A later volume has a higher number.
func volumeName(number int) string { return fmt.Sprintf("data%02d", number) }

// storage returns the database's part of the file, and the volumes of the stack.
func (w *world) storage() (mounts, volumes string) {
	if !w.hasVolume {
		return "", ""
	}
	name := volumeName(w.file.volume)
	return "volumes: ['" + name + ":/data'], ", "volumes: {" + name + ": {}}\n"
}

// rename deploys the database under its other name.
func (w *world) rename(s *step) {
	w.file.dbName = map[string]string{firstName: secondName, secondName: firstName}[w.file.dbName]
	w.deployStack(choose(s, "", " --atomic") + choose(s, "", " -d"))
}

// move gives the database another volume by hand, and corrects the file without deploying it.
func (w *world) move() {
	next := w.file.volume + 1
	mount := "type=volume,target=/data,source=shop_" + volumeName(next)
	if w.run("service update -d --mount-add "+mount+" shop_"+w.file.dbName).code == 0 {
		w.file.volume = next
	}
}

// checkData checks that a container of the database finds what the earlier ones have written.
func (w *world) checkData(c *container) {
	if !w.hasVolume || w.namedRelease || w.twoDatabases {
		return
	}
	for _, o := range slices.Backward(w.containers) {
		switch {
		case !isDatabase(o):
		case o.Volume > c.Volume:
			w.fail("the database goes back from the volume %s to %s, and nobody has asked for that", o.Volume, c.Volume)
		case o.Volume == c.Volume && o.Node != c.Node:
			w.fail("the database starts on %s, though its data is on %s", c.Node, o.Node)
		}
	}
}
