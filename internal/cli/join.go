package cli

import (
	"fmt"

	"holdfast/internal/cli/manual"
	"holdfast/internal/host/hostaddr"
)

// HowToAddManager returns the paragraphs that say how a manager joins the one at an address. They end with a newline.
func HowToAddManager(addr, token string) string {
	return fmt.Sprintf(`To add a manager, run this as root on a machine with an empty state directory:

    echo %[2]s | managerd join %[1]s%[3]s
    systemctl enable --now holdfast
    ctl node join-engine --manager

Without systemd, run this instead. It shows the token in the process list, unless you use --join-token-file:

    managerd --join-addr %[1]s --join-token %[2]s%[3]s
%[4]s`, addr, token, listenFlag(addr), LoopbackNote(addr))
}

// LoopbackNote returns a paragraph for a manager that other machines cannot join, or "". It begins and ends with a newline.
func LoopbackNote(addr string) string {
	if !hostaddr.IsLoopback(hostaddr.Host(addr)) {
		return ""
	}
	return "\nOnly this machine can reach " + addr + ". Before you add another machine, " +
		"see " + manual.Section("Change the address of a machine", "operate/machines.md") + ".\n"
}

// listenFlag returns the flag that gives a new manager the port of an existing one. After a takeover, the engines have the default port.
// Managers of a cluster on the loopback interface cannot share a port.
func listenFlag(addr string) string {
	if port := hostaddr.Port(addr); port != "" && port != hostaddr.DefaultPort && !hostaddr.IsLoopback(hostaddr.Host(addr)) {
		return " --listen-remote-api :" + port
	}
	return ""
}
