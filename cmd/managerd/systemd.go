package main

import (
	"context"

	"github.com/coreos/go-systemd/v22/daemon"

	"holdfast/manager"
)

// tellSystemd makes a manager report its state to a unit of Type=notify. Without one, it does nothing. It is ready once it has caught up
// with a leader, so that a restart of one manager after another never takes two away.
func tellSystemd(ctx context.Context, cfg *manager.Config) (stop func() bool) {
	logger, ready := cfg.Logger, cfg.Ready
	tell := func(state string) {
		if _, err := daemon.SdNotify(false, state); err != nil {
			logger.Warn("systemd cannot be told the state", "err", err)
		}
	}
	tell("STATUS=Loading the state, or waiting for a quorum or for: ctl cluster unlock")
	cfg.Ready = func(r manager.Ready) {
		ready(r)
		tell(daemon.SdNotifyReady + "\nSTATUS=Serving at " + r.Remote)
	}
	return context.AfterFunc(ctx, func() { tell(daemon.SdNotifyStopping + "\nSTATUS=Stopping") })
}
