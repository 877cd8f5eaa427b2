package cli

import (
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// ExplainFlagError says what kind of value a flag expects, if err is the error of one of Go's parsers. It returns other errors
// unchanged.
func ExplainFlagError(err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	var why string
	switch kind := invalid.GetFlag().Value.Type(); {
	case kind == "uint16":
		why = "must be an integer from 0 to 65535"
	case errors.Is(err, strconv.ErrRange):
		why = "the number is out of range"
	case (kind == "uint32" || kind == "uint64") && errors.Is(err, strconv.ErrSyntax):
		why = "must be a non-negative integer"
	case kind == "int":
		why = "must be an integer"
	case kind == "bool" && errors.Is(err, strconv.ErrSyntax):
		why = "must be true or false"
	case kind == "duration":
		why = "must be a duration such as 30s, 1h30m or 30d"
	case kind == "stringSlice":
		why = "must be a comma-separated list, in which double quotes enclose whole items"
	default:
		return err
	}
	return errors.New(strings.TrimSuffix(err.Error(), invalid.Unwrap().Error()) + why)
}
