package call

import (
	"strings"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/scope"
)

// refusal returns the error for a caller who is not among those that may call a method. Users do not know the methods, so it says what the
// call would have done. The audit log has the method.
func refusal(c Caller, method string, allowed Callers) error {
	action, isForAdmins := actionOf(method), allowed&Admins != 0
	switch {
	case c.Role == "":
		return errkind.New(errkind.NotAllowed, "a caller without a certificate may not %s", action).
			WithHint("create a certificate on a manager: ctl cluster client-cert NAME")
	case c.Role == ca.Scoped:
		needed := "an admin's certificate"
		if allowed&Viewers != 0 {
			needed = "a certificate that may read all objects"
		} else if allowed&LogReaders != 0 {
			needed = "a certificate with --allow logs"
		}
		return errkind.New(errkind.NotAllowed, "the certificate of %s lacks the right to %s, which needs %s", c.Name, action, needed).
			WithHint("its scope is: %s", scope.Describe(c.Scope()))
	case c.Role == ca.Viewer && isForAdmins:
		return errkind.New(errkind.NotAllowed, "%s may not %s, because its certificate is read-only", c.Name, action).
			WithHint("use a certificate that was created without --read-only")
	}

	err := errkind.New(errkind.NotAllowed, "%s may not %s, because its role is %s", c.Name, action, c.Role)
	if isForAdmins {
		return err.WithHint("use an admin's certificate, or run ctl on a manager")
	}
	return err
}

// actionOf returns what a method does, as words that can follow "may not".
func actionOf(method string) string {
	// "/holdfast.v1.Objects/Txn" has the service Objects and the name Txn.
	service, name, _ := strings.Cut(method[strings.LastIndexByte(method, '.')+1:], "/")
	if action, ok := actions()[service+"."+name]; ok {
		return action
	}

	// The methods of Control are a verb and a noun, such as RemoveService and ListNodes.
	if service == "Control" {
		for prefix, verb := range map[string]string{"Get": "read", "List": "read", "Create": "create", "Update": "update", "Remove": "remove"} {
			if noun, ok := strings.CutPrefix(name, prefix); ok {
				return verb + " " + strings.TrimSuffix(strings.ToLower(noun), "s") + "s"
			}
		}
	}
	return "make this request"
}

// actions returns what the methods do that people call, by SERVICE.METHOD.
func actions() map[string]string {
	all := map[string]string{}
	for action, methods := range map[string]string{
		"read objects":                     "Objects.Get Objects.List Objects.Scan Objects.Read",
		"read the history":                 "Objects.History Objects.Diff Objects.FindRevision",
		"watch objects":                    "Watch.Watch",
		"create, change or remove objects": "Objects.Txn Writes.Send",
		"renew resources":                  "Expiry.Renew",
		"read services":                    "Control.ListServiceStatuses",
		"read the logs of services":        "Logs.SubscribeLogs",
		"run commands in containers, or copy their files": "Containers.Open",
		"rebalance services":                              "Placement.Rebalance",
		"stop or start services":                          "Stops.Stop Stops.Start",
		"choose the node of a slot":                       "Homes.ChooseHome Homes.PassHomes",
		"read stacks":                                     "Stacks.List Stacks.History Stacks.GetRelease",
		"deploy stacks":                                   "Stacks.Deploy Stacks.Stage",
		"compare stacks":                                  "Stacks.Compare",
		"roll back stacks":                                "Stacks.Rollback",
		"remove stacks":                                   "Stacks.Remove",
		"read the cluster's status":                       "Cluster.Status",
		"read the cluster's settings":                     "Control.GetCluster Control.ListClusters",
		"change the cluster's settings":                   "Control.UpdateCluster",
		"compact the history":                             "Cluster.Compact",
		"save backups":                                    "Cluster.GetBackup",
		"list the managers":                               "Cluster.Members",
		"remove managers":                                 "Cluster.RemoveMember",
		"change the address of a manager":                 "Cluster.UpdateMember",
		"transfer leadership":                             "Cluster.MoveLeader",
		"unlock managers":                                 "Cluster.Unlock",
		"retrieve the unlock key":                         "CA.GetUnlockKey Access.ConfirmUnlockKey",
		"issue certificates":                              "Cluster.IssueCertificate Scopes.IssueScopedCertificate",
		"revoke certificates":                             "Access.RevokeCertificate",
		"read or change the log level":                    "Support.LogLevel",
		"collect support bundles":                         "Support.GetReport",
		"start or abort a hand-back":                      "Migration.HandBack HandBacks.Abort",
	} {
		for method := range strings.FieldsSeq(methods) {
			all[method] = action
		}
	}
	return all
}
