//go:build !unix

package archive

// MarksLinks says whether Extract marks the symbolic links that it creates on this system.
const MarksLinks = false

func (*extraction) mark(string) error { return nil }
