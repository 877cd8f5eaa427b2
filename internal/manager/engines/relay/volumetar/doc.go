// Package volumetar makes exact copies of a volume, in the form of a tar archive.
//
//	packed, err := volumetar.Pack(w, "/source", false)
//	unpacked, err := volumetar.Unpack(r, "/target") // equal to packed, if nothing was lost
//
// A copy has the numeric owners, modes, access and modification times, hard and symbolic links, special files, holes, ACLs and extended
// attributes of its source, also those of the root. It has no SELinux labels, which belong to the node, and no flags of chattr.
//
// # The archive
//
// The format is PAX, with GNU tar's records for sparse files, ACLs and extended attributes:
//
//	mark     a global header, whose comment names the format
//	entries  sorted by name, each directory before its contents
//	trailer  a global header, whose comment has the counts and a CRC-32C of everything but the trailer and the end
//	root     the entry "./", which is last because Python's tarfile needs an entry after each global header
//	end      two blocks of zeros
//
// Other programs ignore comments. Tar has no type for sockets, so a socket is an empty file with a comment, from which Unpack makes a
// socket again.
//
// The package reads and writes the format itself. Package archive/tar cannot write sparse files, and reads a hole as zeros, which takes
// minutes for a terabyte.
//
// # Staying inside the volume
//
// Each system call gets a directory's descriptor and a single name, and follows no symbolic link. This also lifts the limit on the length
// of a path. Unpack never opens a file that exists, and nothing else may write to its directory meanwhile.
//
// The package runs only on Linux, and needs /proc. It must import little, because it is a part of the relay's program.
package volumetar
