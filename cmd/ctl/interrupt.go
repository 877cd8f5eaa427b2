package main

import (
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/term"
)

const (
	// interruptGrace is how long a command has to end by itself, and to remove what it has half written.
	interruptGrace = time.Second
	// exitSignal plus the number of a signal is the exit code that shells report for it.
	exitSignal = 128
)

// exitOnInterrupt ends the process after Ctrl-C, also while a command computes or waits for input and so does not see its context end.
func exitOnInterrupt() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	in := int(os.Stdin.Fd())
	before, _ := term.GetState(in) // nil unless it is a terminal
	go func() {
		number, _ := (<-signals).(syscall.Signal)
		select {
		case <-signals:
		case <-time.After(interruptGrace):
		}
		if before != nil { // a question for a passphrase has turned the echo off
			term.Restore(in, before) //nolint:errcheck,gosec // the process ends either way
		}
		os.Exit(exitSignal + int(number))
	}()
}
