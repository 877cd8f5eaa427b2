//go:build race

package testcluster

// raceDetector reports whether the tests are built with the race detector.
const raceDetector = true
