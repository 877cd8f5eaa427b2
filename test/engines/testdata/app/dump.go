package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
)

// dump prints about as many megabytes as it is told: long lines of text, short lines, and binary data, without a final newline. It then
// prints their checksum to the standard error.
func dump(megabytes string) {
	n, err := strconv.Atoi(megabytes)
	sum := sha256.New()
	out := io.MultiWriter(os.Stdout, sum)
	random := rand.NewChaCha8([32]byte{})

	for ; n > 0 && err == nil; n-- {
		binary := make([]byte, 200_000)
		random.Read(binary) //nolint:errcheck // it never fails
		_, err = out.Write(bytes.Join([][]byte{
			binary, bytes.Repeat([]byte("Müller,東京,"), 50_000), bytes.Repeat([]byte("x"), 32<<10), bytes.Repeat([]byte("row\r\n"), 1000),
		}, []byte("\n")))
	}
	if _, endErr := io.WriteString(out, "end"); err != nil || endErr != nil {
		os.Exit(1)
	}
	fmt.Fprintf(os.Stderr, "%x\n", sum.Sum(nil))
}
