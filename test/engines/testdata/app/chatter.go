package main

import (
	"fmt"
	"strings"
	"time"
)

func chatter() {
	for i := 1; ; i++ {
		fmt.Println("line", i)
		if i%100 == 0 {
			fmt.Println("begin" + strings.Repeat("€", 13_000) + "needle")
		}
		time.Sleep(10 * time.Millisecond)
	}
}
