package dispatcher

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// An engine pulls the image of a task only once. If that fails, Engine 28 rejects the task because the image is missing. Later engines
// report the error of the pull instead. They take a network error for temporary, stay in the state PREPARING, and repeat the same error
// every second without pulling again. The manager therefore rejects such a task itself, so that the restart policy applies.

// rejectFailedPull returns the status to record for a report: REJECTED if the engine will never get the task's image.
func rejectFailedPull(tx store.ReadTx, t *api.Task, reported *api.TaskStatus) *api.TaskStatus {
	// An engine may send an old report again, after the task has moved on.
	isPreparing := reported.State == api.TaskState_PREPARING && t.Status.State <= api.TaskState_PREPARING
	if !isPreparing || !isPullError(reported.Err) {
		return reported
	}
	if task.HasEngineBefore(store.Nodes.Get(tx, t.NodeID), 29, 6) { // it never reports the error of a pull
		return reported
	}

	rejected := reported.Copy()
	rejected.State = api.TaskState_REJECTED
	return rejected
}

// hasFailedPull reports whether a task was rejected because its image could not be pulled. Its engine may not know that it has ended.
func hasFailedPull(t *api.Task) bool {
	return t.Status.State == api.TaskState_REJECTED && isPullError(t.Status.Err)
}

// isPullError reports whether an error from preparing a task comes from the pull. Engines have no code for that.
func isPullError(text string) bool {
	if text == "" {
		return false
	}
	has := func(part string) bool { return strings.Contains(text, part) }

	// A call to a plugin can fail with a network error too, but the engine does repeat that call. The error has the name of the method.
	ofPlugins := []string{"VolumeDriver.", "NetworkDriver.", "IpamDriver.", "LogDriver.", "Plugin.Activate"}
	ofPulls := []string{
		"failed to resolve reference", "failed to do request", "failed to authorize", "failed to copy", // containerd's image store
		"error pulling image", "download failed after", `Get "http`, `Head "http`, // the classic image store
		"dial tcp", "read tcp", "write tcp", "Client.Timeout", // either store, in the middle of a download
		"net/http: ", "http2: ", // the classic image store names no URL if the server of a layer does not answer
	}
	return slices.ContainsFunc(ofPulls, has) && !slices.ContainsFunc(ofPlugins, has)
}
