// Package textfile reads the text files that people save: variables, labels, tokens, passphrases, keys and certificates. Editors and shells
// write them with a byte order mark, in UTF-16, or with CRLF or CR, and none of that may become part of a value.
//
//	text, err := textfile.Read("app.env")
//
// The data of secrets and configs is not text, and must not be read with this package.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

// MaxSize is the size of the largest file, which is also that of the largest request.
const MaxSize = 4 << 20

// Read returns the text of a file, as Decode does. Errors name the file, and never show its content.
func Read(name string) (string, error) {
	data, err := Raw(name)
	if err != nil {
		return "", err
	}
	text, err := Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// Raw returns the bytes of a file that is not too large.
func Raw(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	data, err := readLimited(f)
	err = errors.Join(err, f.Close())
	if _, named := errors.AsType[*os.PathError](err); named {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, nil
}

// ReadFrom is Read for a stream, such as the standard input.
func ReadFrom(r io.Reader) (string, error) {
	data, err := readLimited(r)
	if err != nil {
		return "", err
	}
	return Decode(data)
}

func readLimited(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err == nil && len(data) > MaxSize {
		err = fmt.Errorf("the input is larger than %d MiB", MaxSize>>20)
	}
	return data, err
}

// Decode returns text without a byte order mark, with LF at the ends of lines, and converted from UTF-16. Other bytes stay as they are.
// A CR inside a line of a file that has LFs is part of that line.
func Decode(data []byte) (string, error) {
	if order, ok := byteOrder(data); ok {
		whole, err := unicode.UTF16(order, unicode.IgnoreBOM).NewDecoder().Bytes(data[:len(data)&^1])
		if err != nil {
			return "", err
		}
		if len(data)%2 != 0 {
			return "", fmt.Errorf("line %d: the UTF-16 text ends in the middle of a character", lineAfter(whole))
		}
		data = whole
	}
	if before, _, found := bytes.Cut(data, []byte{0}); found {
		return "", fmt.Errorf("line %d: the input is not UTF-8 or UTF-16 text", lineAfter(before))
	}
	text := strings.TrimPrefix(string(data), "\uFEFF")
	if !strings.Contains(text, "\n") {
		return strings.ReplaceAll(text, "\r", "\n"), nil
	}
	return strings.TrimSuffix(strings.ReplaceAll(text, "\r\n", "\n"), "\r"), nil
}

// lineAfter returns the number of the line in which text ends.
func lineAfter(text []byte) int { return 1 + bytes.Count(text, []byte("\n")) }

// byteOrder recognizes UTF-16 by its mark, or by the zero byte of a first character that is ASCII.
func byteOrder(data []byte) (order unicode.Endianness, isUTF16 bool) {
	switch {
	case len(data) < 2:
	case data[0] == 0xff && data[1] == 0xfe, data[0] != 0 && data[1] == 0:
		return unicode.LittleEndian, true
	case data[0] == 0xfe && data[1] == 0xff, data[0] == 0 && data[1] != 0:
		return unicode.BigEndian, true
	}
	return order, false
}

// Unnamed removes the name from an error about a file that could not be opened. It is for files with secrets: people and CI systems give
// the secret itself in place of the name.
func Unnamed(err error) error {
	if e, ok := errors.AsType[*os.PathError](err); ok && e.Op == "open" {
		return fmt.Errorf("%w (the name is not shown, in case it is the file's content)", e.Err)
	}
	return err
}
