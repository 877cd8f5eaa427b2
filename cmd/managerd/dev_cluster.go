package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"holdfast/cmd/managerd/internal/devcluster"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/settings"
)

// devCluster runs several managers, each in a process of its own.
func (p *program) devCluster(ctx context.Context, dir settings.DevCluster, managers int) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return devcluster.Run(ctx, devcluster.Config{
		Dir: dir, Managers: managers, Program: self, Printf: p.printf,
		Ready: func(all []devcluster.Manager) { p.printDevCluster(dir, all) },
	})
}

func (p *program) printDevCluster(dir settings.DevCluster, all []devcluster.Manager) {
	const row = "    %-9s %-9s %-17s %s\n"
	table := fmt.Sprintf(row, "MANAGER", "PID", "ADDRESS", "STATUS")
	for _, m := range all {
		pid, status := strconv.Itoa(m.PID), "follower"
		switch {
		case m.PID == 0:
			pid, status = "-", "stopped"
		case m.IsLeader:
			status = "leader"
		}
		table += fmt.Sprintf(row, m.Name, pid, m.Addr, status)
	}

	export := ""
	if isFound := slices.Equal(settings.DevSockets(os.Getenv), dir.Sockets()); !isFound {
		export = fmt.Sprintf("    export CTL_SOCKET=%s\n", display.ShellWord(strings.Join(dir.Sockets(), ",")))
	}

	p.printf(`Holdfast is running with %d managers on this machine.

%s
In another terminal, try:

%s    ctl service create --detach --name web nginx
    ctl service ls
    ctl watch services &
    kill -9 $(cat %s)    # the manager returns after %v
    ctl service scale --detach web=3
    ctl member ls

To run containers on this machine's Docker Engine, use "ctl node join-engine".
Press Ctrl-C to stop all managers. To start over, remove the directory with their state and logs:
%s

`, len(all), table, export, display.ShellWord(filepath.Join(string(dir), devcluster.LeaderFile)), devcluster.RestartDelay, dir)
}
