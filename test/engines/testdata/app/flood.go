package main

import (
	"fmt"
	"os"
	"sync/atomic"
	"time"
)

// flood prints until nobody has taken any output for a second. It then prints the number of bytes to the standard error, and succeeds.
func flood() {
	var written atomic.Int64
	go func() {
		for block := make([]byte, 4096); ; {
			n, _ := os.Stdout.Write(block)
			written.Add(int64(n))
		}
	}()

	for before := int64(-1); written.Load() != before; time.Sleep(time.Second) {
		before = written.Load()
	}
	fmt.Fprintln(os.Stderr, written.Load())
	os.Exit(0)
}
