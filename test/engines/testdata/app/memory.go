package main

import (
	"bytes"
	"fmt"
	"os"
	"time"
)

// devour exceeds a small memory limit. It prints markup and a terminal's control sequence first.
func devour() {
	fmt.Println("<b>hungry\x1b[2J")
	time.Sleep(time.Second) // an engine can miss a kill that comes before it watches the container

	var kept [][]byte
	for range 256 {
		kept = append(kept, bytes.Repeat([]byte{1}, 1<<20))
	}
	fmt.Println("survived", len(kept), "MiB")
	os.Exit(1)
}
