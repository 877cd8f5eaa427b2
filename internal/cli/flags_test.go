package cli_test

import (
	"fmt"
	"testing"

	"github.com/spf13/pflag"

	"holdfast/internal/cli"
)

func TestExplainFlagError(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.Bool("force", false, "")
	flags.Int("tail", 0, "")
	flags.Uint16("port", 0, "")
	flags.Uint32("keep", 0, "")
	flags.Uint64("replicas", 0, "")
	flags.Duration("timeout", 0, "")
	flags.StringSlice("list", nil, "")
	for _, c := range []struct{ flag, value, want string }{
		{"force", "maybe", "must be true or false"},
		{"tail", "x", "must be an integer"},
		{"port", "65536", "must be an integer from 0 to 65535"},
		{"keep", "4294967296", "the number is out of range"},
		{"replicas", "-1", "must be a non-negative integer"},
		{"timeout", "10", "must be a duration such as 30s, 1h30m or 30d"},
		{"list", `a"b`, "must be a comma-separated list, in which double quotes enclose whole items"},
	} {
		want := fmt.Sprintf(`invalid argument %q for "--%s" flag: %s`, c.value, c.flag, c.want)
		if err := cli.ExplainFlagError(flags.Set(c.flag, c.value)); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
