//go:build linux

package volumetar

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"
)

const blockSize = 512

// block is a tar header, or the size of one.
type block [blockSize]byte

// The types of headers.
const (
	typeFile       = '0'
	typeOldFile    = 0
	typeHardLink   = '1'
	typeSymlink    = '2'
	typeChar       = '3'
	typeBlock      = '4'
	typeDirectory  = '5'
	typeFIFO       = '6'
	typeContiguous = '7'
	typeRecords    = 'x' // PAX records for the next entry
	typeGlobal     = 'g' // PAX records for all further entries
	typeLongName   = 'L' // GNU
	typeLongTarget = 'K' // GNU
	typeSparse     = 'S' // GNU
)

const (
	typeOffset = 156
	ustarMagic = "ustar\x0000"
)

func (b *block) name() []byte     { return b[0:100] }
func (b *block) mode() []byte     { return b[100:108] }
func (b *block) uid() []byte      { return b[108:116] }
func (b *block) gid() []byte      { return b[116:124] }
func (b *block) size() []byte     { return b[124:136] }
func (b *block) mtime() []byte    { return b[136:148] }
func (b *block) checksum() []byte { return b[148:156] }
func (b *block) target() []byte   { return b[157:257] }
func (b *block) magic() []byte    { return b[257:265] }
func (b *block) major() []byte    { return b[329:337] }
func (b *block) minor() []byte    { return b[337:345] }
func (b *block) prefix() []byte   { return b[345:500] }

// GNU's own format has these fields in place of the prefix.
func (b *block) sparseMap() []byte { return b[386:483] }
func (b *block) realSize() []byte  { return b[483:495] }

// path returns the name in the header, with its prefix.
func (b *block) path() string {
	hasPrefix := string(b.magic()[:6]) == ustarMagic[:6] && b.prefix()[0] != 0
	if hasPrefix {
		return text(b.prefix()) + "/" + text(b.name())
	}
	return text(b.name())
}

// sum adds the bytes of the header, with spaces in place of the checksum.
func (b *block) sum() int64 {
	// Add eight bytes at a time, in four lanes of 16 bits. A lane reaches at most 128 * 255.
	const evenBytes = 0x00ff00ff00ff00ff
	var lanes uint64
	for i := 0; i < blockSize; i += 8 {
		word := binary.LittleEndian.Uint64(b[i:])
		lanes += word&evenBytes + word>>8&evenBytes
	}

	sum := int64(lanes&0xffff + lanes>>16&0xffff + lanes>>32&0xffff + lanes>>48)
	for _, c := range b.checksum() {
		sum += ' ' - int64(c)
	}
	return sum
}

func (b *block) seal() {
	putNumber(b.checksum()[:7], b.sum())
	b.checksum()[7] = ' '
}

func (b *block) isSealed() bool {
	sum, ok := number(b.checksum())
	return ok && sum == b.sum()
}

// padding returns the number of bytes from size to the end of its block.
func padding(size int64) int { return int(-size & (blockSize - 1)) }

func isZero(data []byte) bool { return bytes.Count(data, []byte{0}) == len(data) }

// text returns a field up to its first NUL.
func text(field []byte) string {
	field, _, _ = bytes.Cut(field, []byte{0})
	return string(field)
}

// fitsOctal reports whether a field of the given width can hold n as POSIX prescribes.
func fitsOctal(width int, n int64) bool { return n >= 0 && n < 1<<(3*(width-1)) }

// putNumber writes n in octal, or else in GNU's base 256.
func putNumber(field []byte, n int64) {
	last := len(field) - 1
	if fitsOctal(len(field), n) {
		field[last] = 0
		for i := last - 1; i >= 0; i, n = i-1, n>>3 {
			field[i] = '0' + byte(n&7)
		}
		return
	}

	for i := last; i >= 0; i, n = i-1, n>>8 {
		field[i] = byte(n)
	}
	field[0] |= 0x80
}

// number is the inverse of putNumber. An empty field is 0.
func number(field []byte) (int64, bool) {
	if field[0]&0x80 == 0 {
		digits := bytes.Trim(field, " \x00")
		if len(digits) == 0 {
			return 0, true
		}
		n, err := strconv.ParseUint(string(digits), 8, 63)
		return int64(n), err == nil
	}

	n := int64(int8(field[0]<<1) >> 1) // the second bit is the sign
	for _, c := range field[1:] {
		if n > math.MaxInt64>>8 || n < math.MinInt64>>8 {
			return 0, false
		}
		n = n<<8 | int64(c)
	}
	return n, true
}
