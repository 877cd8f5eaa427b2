package main

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"holdfast/manager"
)

// bootPatience is how long a manager that is not ready may delay the boot of its machine.
const bootPatience = 10 * time.Second

// tellSystemd makes a manager report its state to a unit of Type=notify. Without one, it does nothing.
func tellSystemd(ctx context.Context, cfg *manager.Config) (stop func() bool) {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return func() bool { return false }
	}
	logger, ready := cfg.Logger, cfg.Ready
	u := unit{systemState: systemState, tell: func(state string) {
		if _, err := daemon.SdNotify(false, state); err != nil {
			logger.Warn("could not notify systemd", "err", err)
		}
	}}
	serving := u.start(ctx)
	cfg.Ready = func(r manager.Ready) {
		ready(r)
		serving(r.Remote)
	}
	return context.AfterFunc(ctx, func() { u.tell(daemon.SdNotifyStopping + "\nSTATUS=Stopping") })
}

// unit is the systemd unit that runs this manager.
type unit struct {
	tell        func(state string)
	systemState func(context.Context) string
}

// start reports that the manager is starting, and returns the function to call once it has caught up with a leader.
//
// The unit normally counts as started only then, so that a rolling restart never stops two managers at once. A boot, however, does not
// finish while a unit is starting, and a quorum or the unlock key may never come. So during a boot, the unit counts as started after
// bootPatience at the latest.
func (u unit) start(ctx context.Context) (serving func(addr string)) {
	u.tell("STATUS=Loading the state, or waiting for a quorum or for the unlock key (ctl cluster unlock)")
	timer := time.AfterFunc(bootPatience, func() {
		if state := u.systemState(ctx); state != "running" && state != "degraded" && ctx.Err() == nil {
			u.tell(daemon.SdNotifyReady)
		}
	})
	return func(addr string) {
		timer.Stop()
		u.tell(daemon.SdNotifyReady + "\nSTATUS=Serving at " + addr)
	}
}

// systemState returns the state of the machine, such as "starting" or "running", or "" if systemd does not answer.
func systemState(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "systemctl", "is-system-running").Output() // it fails in every state but "running"
	return strings.TrimSpace(string(out))
}
