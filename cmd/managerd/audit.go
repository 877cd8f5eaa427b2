package main

import (
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"holdfast/errkind"
	"holdfast/manager"
)

// auditFile is an audit log that can be reopened after it was rotated. It is closed when the process ends.
type auditFile struct {
	path string

	mu   sync.Mutex
	file *os.File
}

// openAuditLog opens the audit log, or returns nil if there is none.
func openAuditLog(path string, stderr io.Writer) (io.Writer, error) {
	switch path {
	case "":
		return nil, nil
	case "stderr":
		return stderr, nil
	}
	a := &auditFile{path: path}
	if err := a.reopen(); err != nil {
		return nil, errkind.Field("--audit-log", "cannot open the audit log: %v", err)
	}
	return a, nil
}

// Write implements io.Writer.
func (a *auditFile) Write(line []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.file.Write(line)
}

// reopen switches to the file that is now at the path. If that cannot be opened, the previous file stays in use, so no line is lost.
func (a *auditFile) reopen() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	file, err := os.OpenFile(a.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	previous := a.file
	a.file = file
	if previous == nil {
		return nil
	}
	return previous.Close()
}

// reopenOnHangup makes SIGHUP reopen the audit log, until stop is called. A manager without an audit file only logs the signal.
func reopenOnHangup(cfg manager.Config) (stop func()) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	var group sync.WaitGroup
	group.Go(func() {
		for range hangups {
			if file, ok := cfg.AuditLog.(*auditFile); !ok {
				cfg.Logger.Info("received SIGHUP; there is no audit file to reopen")
			} else if err := file.reopen(); err != nil {
				cfg.Logger.Error("could not reopen the audit log", "err", err)
			} else {
				cfg.Logger.Info("reopened the audit log", "file", file.path)
			}
		}
	})
	return func() {
		signal.Stop(hangups)
		close(hangups)
		group.Wait()
	}
}
