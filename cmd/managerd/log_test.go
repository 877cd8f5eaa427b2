package main

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestLogFormat(t *testing.T) {
	for args, want := range map[string]string{
		"": `"msg":"hello"`, "--log-format json": `"msg":"hello"`, "--log-format text": "msg=hello",
		"--log-format xml": "not one of auto, text, json",
	} {
		var o options
		flags := pflag.NewFlagSet("managerd", pflag.ContinueOnError)
		o.addFlags(flags)
		if err := flags.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if log, err := o.logger(&out); err != nil {
			out.WriteString(err.Error())
		} else {
			log.Info("hello")
		}
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q: got %s, want %s", args, &out, want)
		}
	}
}
