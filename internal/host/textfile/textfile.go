// Package textfile reads the text files that people save: variables, labels, tokens, passphrases, keys and certificates. Editors and shells
// write them with a byte order mark, in UTF-16, or with CRLF, and none of that may become part of a value.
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
	"golang.org/x/text/transform"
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

// Decode returns text without a byte order mark, and with LF at the ends of lines. UTF-16 needs that mark, and is converted. Other bytes
// stay as they are. A CR inside a line of a file that has LFs is part of that line.
func Decode(data []byte) (string, error) {
	decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return "", err
	}

	isUTF16 := bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
	if isUTF16 && len(data)%2 != 0 {
		return "", fmt.Errorf("line %d: the UTF-16 text ends in the middle of a character", lineAfter(decoded))
	}
	if before, _, found := bytes.Cut(decoded, []byte{0}); found {
		return "", fmt.Errorf("line %d: the input has a zero byte, so it is not text, or is UTF-16 without a byte order mark; save it as UTF-8",
			lineAfter(before))
	}

	text := strings.TrimSuffix(strings.ReplaceAll(string(decoded), "\r\n", "\n"), "\r")
	if strings.Contains(text, "\r") && !strings.Contains(text, "\n") {
		return "", errors.New("line 1: the lines end with CR alone; save the file with LF or CRLF")
	}
	return text, nil
}

// lineAfter returns the number of the line in which text ends.
func lineAfter(text []byte) int { return 1 + bytes.Count(text, []byte("\n")) }

// Unnamed removes the name from an error about a file that could not be opened. It is for files with secrets: people and CI systems give
// the secret itself in place of the name.
func Unnamed(err error) error {
	if e, ok := errors.AsType[*os.PathError](err); ok && e.Op == "open" {
		return fmt.Errorf("%w (the name is not shown, in case it is the file's content)", e.Err)
	}
	return err
}
