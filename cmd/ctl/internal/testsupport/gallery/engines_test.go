package gallery

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/wire/supervised"
)

// engines implements the services that a manager passes on to engines. Every container has the same log, files and processes.
type engines struct {
	api.UnimplementedLogsServer
	holdfast.UnimplementedContainersServer
	client *client.Client
	began  time.Time // the images came days before it
}

func (e *engines) register(server grpc.ServiceRegistrar) {
	e.began = time.Now()
	api.RegisterLogsServer(server, e)
	holdfast.RegisterContainersServer(server, e)
}

// SubscribeLogs sends one line for each task that runs, or is asked for by its ID.
func (e *engines) SubscribeLogs(r *api.SubscribeLogsRequest, stream api.Logs_SubscribeLogsServer) error {
	selector := holdfast.Selector{IDs: r.Selector.TaskIDs, ServiceIDs: r.Selector.ServiceIDs}
	tasks, err := command.FindAs[*api.Task](context.Background(), e.client, kinds.Task(), selector)
	slices.SortFunc(tasks, func(a, b *api.Task) int { return cmp.Compare(kinds.TaskName(a), kinds.TaskName(b)) })

	for _, t := range tasks {
		line := "listening on port 80\n"
		if task.Failed(t) {
			line = "fatal: cannot reach the database\n"
		} else if t.JobIteration != nil {
			line = "the command's own output\n"
		}

		isSelected := task.Running(t) || (task.Ended(t) && (len(r.Selector.TaskIDs) > 0 || t.JobIteration != nil))
		isNew := r.Options.Since == nil || r.Options.Since.Compare(t.Meta.CreatedAt) <= 0
		if isSelected && isNew && err == nil {
			err = stream.Send(&api.SubscribeLogsMessage{Messages: logOf(t, line, r.Options.Tail)})
		}
	}
	return err
}

// logOf returns the log of a task that has printed a line. That of a one-off command ends with the summary of its supervisor.
func logOf(t *api.Task, line string, tail int64) []api.LogMessage {
	output := api.LogMessage{
		Context: api.LogContext{ServiceID: t.ServiceID, NodeID: t.NodeID, TaskID: t.ID}, Timestamp: t.Meta.CreatedAt,
		Stream: api.LogStreamStdout, Data: []byte(line),
	}
	if t.Spec.GetContainer().Labels[supervised.Label] == "" {
		return []api.LogMessage{output}
	}

	summary := output
	summary.Stream, summary.Data = api.LogStreamStderr, []byte(supervised.Summary{Stdout: int64(len(line))}.Line(t.ServiceID))
	if tail < 0 {
		return []api.LogMessage{summary}
	}
	return []api.LogMessage{output, summary}
}

func (e *engines) Open(stream holdfast.Containers_OpenServer) error {
	r, err := stream.Recv()
	if err != nil {
		return err
	}

	if o := r.Begin.GetVolumes(); o != nil {
		return e.onVolumes(o, stream)
	}

	const hostname = "4f2c1a9e7b3d\n"
	var output bytes.Buffer
	switch r.Begin.Operation.(type) {
	case *holdfast.ContainerBegin_Exec:
		output.WriteString(hostname)
	case *holdfast.ContainerBegin_Top:
		output.WriteString(`{"Titles": ["PID", "USER", "TIME", "CMD"], "Processes": [["4127", "root", "00:00:02", "serve --port 80"]]}`)
	case *holdfast.ContainerBegin_Stats:
		output.WriteString(`{"memory_stats": {"usage": 13107200, "limit": 268435456}, "pids_stats": {"current": 3},
			"networks": {"eth0": {"rx_bytes": 20480, "tx_bytes": 3145728}}}`)
	case *holdfast.ContainerBegin_Inspect:
		output.WriteString(`{"State": {"ExitCode": 137, "Health": {"Status": "unhealthy", "FailingStreak": 3,
			"Log": [{"ExitCode": 7, "Output": "curl: (7) Failed to connect to localhost port 80"}]}}, 
			"Config": {"Healthcheck": {"Test": ["CMD-SHELL", "curl localhost"]}}}`)
	case *holdfast.ContainerBegin_CopyFrom:
		files := tar.NewWriter(&output)
		err = files.WriteHeader(&tar.Header{Name: "hostname", Mode: 0o644, Size: int64(len(hostname))})
		_, writeErr := io.WriteString(files, hostname)
		err = errors.Join(err, writeErr, files.Close())
	}

	return errors.Join(err,
		stream.Send(&holdfast.ContainerResponse{Begun: &holdfast.ContainerBegun{PathStat: []byte(`{"name": "hostname", "mode": 420}`)}}),
		stream.Send(&holdfast.ContainerResponse{Stdout: output.Bytes(), Exit: &holdfast.ContainerExit{}}))
}
