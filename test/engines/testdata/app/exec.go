package main

import (
	"bufio"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"
)

// describe prints where and as whom it runs, writes to both outputs, and fails.
func describe() {
	dir, err := os.Getwd()
	fmt.Println(os.Getuid(), dir, os.Getenv("GREETING"), err)
	fmt.Fprint(os.Stderr, "on stderr")
	os.Exit(7)
}

// converse stands in for a shell. It repeats each line of its input, and reports the terminal's size and Ctrl-C.
func converse() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGWINCH, syscall.SIGINT)
	size := func() {
		columns, rows, _ := term.GetSize(0)
		fmt.Printf("size %dx%d\n", rows, columns)
	}
	size()
	go func() {
		for s := range signals {
			if s == syscall.SIGINT {
				fmt.Println("got Ctrl-C")
			} else {
				size()
			}
		}
	}()
	for in := bufio.NewScanner(os.Stdin); in.Scan() && in.Text() != "exit"; {
		fmt.Println("heard", in.Text())
	}
	os.Exit(9)
}
