package prune

import (
	"crypto/sha256"
	"slices"

	"holdfast/api/holdfast"
)

// Sharing is an image in an engine's answer to GET /system/df.
type Sharing struct {
	ID string
	// SharedSize is the size of the layers that any other image has too, or -1.
	SharedSize int64
}

// stack identifies a layer together with those below it. Only such stacks are shared on a disk.
type stack [sha256.Size]byte

// stacksOf returns the stacks of an image, from its lowest layer up.
func stacksOf(i *image) (stacks []stack) {
	var below stack
	for _, layer := range i.RootFS.Layers {
		below = sha256.Sum256(append(below[:], layer...))
		stacks = append(stacks, below)
	}
	return stacks
}

// describeRemoval describes some images, with what each frees if they are removed in this order. That is its size without the tallest
// stack that a remaining image has. A layer that only removed images share thus counts once, for the last of them.
func (s *Survey) describeRemoval(going []*image) (described []*holdfast.NodeImage) {
	holders := map[stack]int{}
	for _, i := range s.images {
		for _, st := range stacksOf(i) {
			holders[st]++
		}
	}

	sizes := s.stackSizes()
	for _, i := range going {
		var staying int64
		for _, st := range stacksOf(i) {
			holders[st]--
			if holders[st] > 0 {
				staying = sizes[st]
			}
		}

		one := i.describe()
		one.Frees = i.frees(staying)
		described = append(described, one)
	}
	return described
}

// unpacked returns the size of an image's layers as files. containerd's store also keeps them compressed, and Size is that part, which is
// at most about half. Later releases of Engine 29 count both parts in Size and in the shared size, so that nothing is left to subtract.
func (i *image) unpacked() int64 {
	if isCompressedPart := i.Size <= i.onDisk*2/3; i.inContainerd && isCompressedPart {
		return i.onDisk - i.Size
	}
	return i.onDisk
}

// frees returns what the removal of an image frees if some of its unpacked bytes stay. Engine 28 does not say how much of the
// compressed layers is shared, so they count in the same proportion.
func (i *image) frees(staying int64) int64 {
	if staying == 0 {
		return i.onDisk
	}
	going := max(i.unpacked()-staying, 0)
	return int64(float64(going) * (float64(i.onDisk) / float64(max(i.unpacked(), 1))))
}

// stackSizes returns an upper bound for the size of each stack of layers, since engines report only the sizes of images. A stack is no
// larger than any image that has it. If several images have it, it is at most the shared size of each, and usually exactly that.
func (s *Survey) stackSizes() map[stack]int64 {
	sizes := map[stack]int64{}
	bound := func(st stack, size int64) {
		if known, ok := sizes[st]; !ok || size < known {
			sizes[st] = size
		}
	}
	for _, i := range s.images {
		for _, st := range stacksOf(i) {
			bound(st, i.unpacked())
		}
	}

	// The steps of builds are not in this list, and some engines do not count what is shared with them.
	shares := map[stack][]int64{}
	for _, listed := range s.sharing {
		if i := s.byID[listed.ID]; i != nil && listed.SharedSize >= 0 {
			for _, st := range stacksOf(i) {
				shares[st] = append(shares[st], listed.SharedSize)
			}
		}
	}
	for st, shared := range shares {
		if len(shared) > 1 {
			bound(st, slices.Min(shared))
		}
	}
	return sizes
}
