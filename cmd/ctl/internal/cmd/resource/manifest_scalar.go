package resource

import (
	"encoding/json"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// scalar returns a single value of YAML as one of JSON.
func scalar(n *yaml.Node, at place) (any, error) {
	tag := n.ShortTag()
	switch tag {
	case "!!null":
		return nil, nil
	case "!!str", "!!timestamp", "!!merge":
		return n.Value, nil
	case "!!bool", "!!int", "!!float":
	default:
		return nil, errorAt(n.Line, "values with the YAML tag %s cannot be converted to JSON", tag)
	}

	switch {
	case at == inText:
		return n.Value, nil
	case tag != "!!bool":
		return number(n)
	case strings.EqualFold(n.Value, "true"):
		return true, nil
	case strings.EqualFold(n.Value, "false"):
		return false, nil
	}
	return nil, errorAt(n.Line, "%s is not a boolean; write true or false", n.Value)
}

// number returns a number with the digits that are written. It refuses the spellings that only YAML 1.1 takes for numbers, such as 11_1.
func number(n *yaml.Node) (json.Number, error) {
	sign, digits := "", strings.TrimPrefix(n.Value, "+")
	if rest, isNegative := strings.CutPrefix(n.Value, "-"); isNegative {
		sign, digits = "-", rest
	}
	isDigit := func(i int) bool { return i < len(digits) && digits[i] >= '0' && digits[i] <= '9' }

	// JSON needs a digit on both sides of a point.
	if strings.HasPrefix(digits, ".") && isDigit(1) {
		digits = "0" + digits
	}
	if point := strings.Index(digits, "."); point > 0 && !isDigit(point+1) {
		digits = digits[:point] + digits[point+1:]
	}

	hasBase := strings.HasPrefix(n.Value, "0x") || strings.HasPrefix(n.Value, "0o")
	if value, err := strconv.ParseUint(n.Value, 0, 64); hasBase && err == nil && !strings.Contains(n.Value, "_") {
		return json.Number(strconv.FormatUint(value, 10)), nil
	}

	switch {
	case !isDigit(0):
		return "", errorAt(n.Line, "%s is not a valid JSON number; put it in quotes if it is a string", n.Value)
	case json.Valid([]byte(digits)):
		return json.Number(sign + digits), nil
	case digits[0] == '0' && isDigit(1):
		return "", errorAt(n.Line, "%s could be octal, decimal or a string; remove the leading 0, or put it in quotes", n.Value)
	}
	return "", errorAt(n.Line, "%s could be a number or a string; write it as JSON does, or put it in quotes", n.Value)
}
