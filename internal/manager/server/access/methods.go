// Package access says who may call what, and writes the audit log.
package access

import (
	"strings"

	"holdfast/api"
	"holdfast/internal/manager/server/call"
)

// Methods returns which manager answers each method, and who may call it. Methods that are not listed are denied; a test
// checks that every registered method is listed.
func Methods() map[string]call.Method {
	all := map[string]call.Method{}
	for _, m := range []struct {
		service string
		names   string
		class   call.Class
		callers call.Callers
	}{
		{"docker.swarmkit.v1.CA", "GetRootCACertificate", call.Local, call.Anyone},
		{"docker.swarmkit.v1.CA", "GetUnlockKey", call.Revealing, call.Operators},
		{"docker.swarmkit.v1.NodeCA", "IssueNodeCertificate", call.WritingFirst, call.Anyone}, // with a join token
		{"docker.swarmkit.v1.NodeCA", "NodeCertificateStatus", call.Reading, call.Anyone},

		{"docker.swarmkit.v1.RaftMembership", "Join", call.Writing, call.Managers | call.Workers}, // only an engine that was a manager
		{"docker.swarmkit.v1.RaftMembership", "Leave", call.Writing, call.Managers},
		// Workers may call these so that a demoted or removed engine gets the error "member was removed". Until then, it asks only its
		// own Docker manager for a session.
		{"docker.swarmkit.v1.Raft", "ProcessRaftMessage StreamRaftMessage", call.Serving, call.Workers},
		{"docker.swarmkit.v1.Raft", "ResolveAddress", call.Local, call.Workers},
		{"holdfast.v1.Raft", "Messages Snapshot Hello", call.Internal, call.Managers},
		{"holdfast.v1.Incarnations", "Meet", call.Local, call.Anyone}, // only what the root has signed is believed

		{"docker.swarmkit.v1.Dispatcher", "Session Heartbeat UpdateTaskStatus UpdateVolumeStatus Tasks Assignments", call.Serving, call.Workers},
		{"docker.swarmkit.v1.ResourceAllocator", "AttachNetwork DetachNetwork", call.Writing, call.Workers},
		{"holdfast.v1.Workers", "Report", call.LeaderOnly, call.Managers},
		{"docker.swarmkit.v1.LogBroker", "ListenSubscriptions", call.Serving, call.Workers}, // an engine needs it for a session
		{"docker.swarmkit.v1.LogBroker", "PublishLogs", call.Local, call.Workers},
		{"holdfast.v1.WorkerLogs", "Relay", call.Local, call.Managers},
		// Containers print passwords and what their users send, and viewers may not even see the data of configs.
		{"docker.swarmkit.v1.Logs", "SubscribeLogs", call.Reading, call.Operators},
		{"holdfast.v1.Containers", "Open", call.Local, call.Admins}, // the service writes the audit log itself, with the command
		{"holdfast.v1.Sessions", "GetSession", call.Local, call.Managers},
		{"holdfast.v1.Relays", "HostRelay", call.Local, call.Managers},
		{"holdfast.v1.Copies", "ChangeCopies", call.LeaderOnly, call.Managers}, // the audit log has the operation that it is a step of
		{"holdfast.v1.Plugins", "Dial", call.Local, call.Managers},
		{"holdfast.v1.Workers", "LeavePort", call.Local, call.Managers},

		{"docker.swarmkit.v1.Health", "Check", call.Local, call.Readers},
		{"grpc.health.v1.Health", "Check Watch List", call.Local, call.Readers},
		{"grpc.reflection.v1.ServerReflection", "ServerReflectionInfo", call.Local, call.Readers},
		{"grpc.reflection.v1alpha.ServerReflection", "ServerReflectionInfo", call.Local, call.Readers},

		{"docker.swarmkit.v1.Control", controlMethods(true), call.Reading, call.Readers},
		{"docker.swarmkit.v1.Control", controlMethods(false), call.Writing, call.Operators},
		{"docker.swarmkit.v1.Watch", "Watch", call.Reading, call.Readers},
		{"holdfast.v1.Watch", "Watch", call.Reading, call.Readers},
		{"holdfast.v1.Objects", "Get List Scan Read History Diff FindRevision", call.Reading, call.Readers},
		{"holdfast.v1.Objects", "Txn", call.Writing, call.Operators},
		{"holdfast.v1.Expiry", "Renew", call.LeaderOnly, call.Operators}, // it changes no object, and would flood the audit log
		{"holdfast.v1.Writes", "Send", call.LeaderOnly, call.Operators},  // each write is checked like a call of its own
		{"holdfast.v1.Support", "LogLevel GetReport", call.Revealing, call.Admins},
		{"holdfast.v1.Placement", "Rebalance", call.Writing, call.Operators},
		{"holdfast.v1.Homes", "ChooseHome PassHomes", call.Writing, call.Operators},
		{"holdfast.v1.Stacks", "Deploy Stage Remove Rollback", call.Writing, call.Operators},
		{"holdfast.v1.Stops", "Stop Start", call.Writing, call.Operators},
		{"holdfast.v1.Stacks", "Compare", call.LeaderOnly, call.Operators},
		{"holdfast.v1.Stacks", "List History GetRelease", call.Reading, call.Readers},
		{"holdfast.v1.Cluster", "Status", call.LeaderOnly, call.Readers},
		{"holdfast.v1.Cluster", "IssueCertificate", call.Writing, call.Operators},
		{"holdfast.v1.Scopes", "IssueScopedCertificate", call.Writing, call.Operators},
		{"holdfast.v1.Migration", "HandBack", call.Writing, call.Operators},
		{"holdfast.v1.HandBacks", "Abort", call.Writing, call.Operators},
		{"holdfast.v1.Access", "RevokeCertificate ConfirmUnlockKey", call.Writing, call.Operators},
		{"holdfast.v1.Cluster", "Members", call.LeaderFirst, call.Readers},
		{"holdfast.v1.Cluster", "RemoveMember MoveLeader Compact", call.Writing, call.Operators},
		{"holdfast.v1.Cluster", "UpdateMember", call.Revealing, call.Operators}, // there may be no leader before it
		{"holdfast.v1.Cluster", "Unlock", call.Local, call.Admins},              // only a manager that starts has it
		{"holdfast.v1.Cluster", "GetBackup", call.Revealing, call.Admins},
	} {
		for _, name := range strings.Fields(m.names) {
			callers := m.callers
			// A manager engine is a worker, and an operator of what Docker's API reaches.
			if strings.HasPrefix(m.service, "docker.swarmkit.") && callers&(call.Workers|call.Admins) != 0 {
				callers |= call.ManagerEngines
			}
			if callers&call.Viewers != 0 && m.service != "docker.swarmkit.v1.NodeCA" {
				callers |= call.Deployers
			}
			all["/"+m.service+"/"+name] = call.Method{Class: m.class, Callers: callers}
		}
	}
	openToScopes(all)
	return all
}

// openToScopes adds what scoped certificates may call, besides the reads of deployers. Each handler must ask package rights what the
// caller may see.
func openToScopes(all map[string]call.Method) {
	const both = call.Programs | call.Deployers
	for _, m := range []struct {
		service string
		names   string
		callers call.Callers
	}{
		{"docker.swarmkit.v1.Health", "Check", call.Programs}, // clients learn the revision from it
		{"grpc.health.v1.Health", "Check Watch List", call.Programs},
		{"grpc.reflection.v1.ServerReflection", "ServerReflectionInfo", call.Programs},
		{"grpc.reflection.v1alpha.ServerReflection", "ServerReflectionInfo", call.Programs},
		{"docker.swarmkit.v1.Control", "CreateExtension", call.Programs},
		{"holdfast.v1.Objects", "Get List Scan Read History Diff FindRevision", call.Programs},
		{"holdfast.v1.Watch", "Watch", call.Programs},
		{"holdfast.v1.Expiry", "Renew", call.Programs},
		{"holdfast.v1.Objects", "Txn", both},
		{"holdfast.v1.Writes", "Send", both},
		{"docker.swarmkit.v1.Control", "UpdateService UpdateSecret UpdateConfig", call.Deployers},
		{"docker.swarmkit.v1.Logs", "SubscribeLogs", call.Deployers | call.LogReaders},
		{"holdfast.v1.Stacks", "Deploy Stage Rollback Compare", call.Deployers},
		{"holdfast.v1.Stops", "Stop Start", call.Deployers},
	} {
		for _, name := range strings.Fields(m.names) {
			method := all["/"+m.service+"/"+name]
			method.Callers |= m.callers
			all["/"+m.service+"/"+name] = method
		}
	}
}

// controlMethods returns the methods of Control that only read, or the others.
func controlMethods(reading bool) string {
	var names []string
	for _, m := range api.Control_ServiceDesc.Methods {
		if reading == (strings.HasPrefix(m.MethodName, "Get") || strings.HasPrefix(m.MethodName, "List")) {
			names = append(names, m.MethodName)
		}
	}
	return strings.Join(names, " ")
}
