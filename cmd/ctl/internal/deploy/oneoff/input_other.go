//go:build !linux

package oneoff

import "os"

func hasUnreadBytes(*os.File) bool { return false }

func hasProducer(*os.File) bool { return false }
