package servicespec

import (
	"fmt"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// ParseNodeLoss returns what becomes of tasks whose node is down: they are replaced after a time, such as "30s", or "never".
func ParseNodeLoss(text string) (*api.NodeLoss, error) {
	if text == "never" {
		return &api.NodeLoss{Wait: true}, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 {
		return nil, fmt.Errorf("%q is neither a duration, such as 30s, nor \"never\"", text)
	}
	return &api.NodeLoss{Delay: types.DurationProto(d)}, nil
}
