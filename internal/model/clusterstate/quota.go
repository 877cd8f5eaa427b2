package clusterstate

import (
	"fmt"

	"holdfast/api/holdfast"
	"holdfast/internal/cli/display"
)

// QuotaUse returns a sentence that says how much of a quota is in use.
func QuotaUse(q *holdfast.QuotaUse) string {
	subject := "the cluster's resources"
	if q.Kind != "" {
		subject = "the resources of kind " + q.Kind
	}
	used, quota := display.Size(q.UsedBytes), display.Size(q.QuotaBytes)
	return fmt.Sprintf("%s use %s, and their quota is %s", subject, used, quota)
}

// QuotaHint returns what to do when a quota is reached.
func QuotaHint(q *holdfast.QuotaUse) string {
	value := "SIZE"
	if q.Kind != "" {
		value = q.Kind + "=SIZE"
	}
	return "remove resources, or raise the quota if the managers have enough memory: ctl cluster update --resource-quota " + value
}
