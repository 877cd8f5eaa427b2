// Package constants is the input of TestConstants.
package constants

import (
	"math"
	"time"
)

const (
	base    = 1 << 20
	shifted = base - 1
	timeout = time.Minute + 30*time.Second
	foreign = math.MaxInt32
	text    = "4"
)
