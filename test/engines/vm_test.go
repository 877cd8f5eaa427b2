package engines

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// inVM is set in the virtual machine.
const inVM = "HOLDFAST_IN_VM"

// needIPVS reports whether the test can go on under this kernel. Otherwise it runs the test again in a virtual machine, and the caller
// returns. With HOLDFAST_VM set, it always does that.
func needIPVS(t *testing.T) (here bool) {
	t.Helper()
	if os.Getenv(inVM) != "" || os.Getenv("HOLDFAST_VM") == "" && os.Geteuid() == 0 && hasIPVS() {
		return true
	}
	if os.Getenv("HOLDFAST_VM") == "" {
		testcluster.OnlyIfWide(t) // the emulator takes a processor for minutes
	}
	const remedy = "load the kernel modules ip_vs and esp4, or run make soak as root on Debian for amd64, which unpacks an emulator"
	programs := filepath.Dir(filepath.Dir(prereq.Program(t, "qemu-system-x86_64", remedy)))
	_, err := os.Stat(filepath.Join(programs, "qemu-system-x86_64", "kernel"))
	if runtime.GOARCH != "amd64" {
		err = errors.New("the virtual machine runs only programs for amd64")
	}
	prereq.Need(t, err, remedy)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	binaries := testcluster.Binaries(t)
	args := []string{programs, self, "../../scripts/engine"}
	for _, name := range []string{"managerd", "ctl", "app"} {
		args = append(args, filepath.Join(binaries, name))
	}
	if dir := os.Getenv(engineDir); dir != "" {
		args = append(args, dir)
	}
	vm := exec.CommandContext(testcluster.Context(t, time.Hour), "../../scripts/vm",
		append(args, "--", self, "-test.v", "-test.run=^"+t.Name()+"$")...)
	vm.Cancel = func() error { return vm.Process.Signal(syscall.SIGTERM) } // so that it ends the emulator
	vm.Env = append(os.Environ(), inVM+"=1", "CI=1", "HOLDFAST_BIN="+binaries, "HOLDFAST_SKIPPED=")
	var out bytes.Buffer
	vm.Stdout = io.MultiWriter(&out, t.Output())
	vm.Stderr = vm.Stdout
	if err := vm.Run(); err != nil || !bytes.Contains(out.Bytes(), []byte("--- PASS: "+t.Name()+" ")) {
		t.Errorf("it has not passed in the virtual machine: %v", err)
	}
	return false
}

// hasIPVS reports whether the modules are loaded that virtual IPs and encrypted networks need.
func hasIPVS() bool {
	for _, path := range []string{"/proc/net/ip_vs", "/sys/module/esp4"} {
		if _, err := os.Stat(path); err != nil {
			return false
		}
	}
	return true
}
