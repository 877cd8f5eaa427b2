package main

import (
	"io"
	"log/slog"

	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/manager/handlers/support"
)

// logger returns the logger that the flags describe. It has its support.Log from the start, so that the lines of this program and of
// libraries are kept, too, and follow the level.
func (o *options) logger(stderr io.Writer) (*slog.Logger, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(o.logLevel)); err != nil {
		return nil, errkind.Field("--log-level", "%q is not one of debug, info, warn, error", o.logLevel)
	}
	var handler slog.Handler
	switch auto := o.logFormat == "auto"; {
	case o.logFormat == "text", auto && cli.IsTerminal(stderr):
		handler = slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: level})
	case o.logFormat == "json", auto:
		handler = slog.NewJSONHandler(stderr, &slog.HandlerOptions{Level: level})
	default:
		return nil, errkind.Field("--log-format", "%q is not one of auto, text, json", o.logFormat)
	}
	return slog.New(support.NewLog(handler)), nil
}
