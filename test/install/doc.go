// Package install tests what users do before they have a cluster: managerd dev as an ordinary user, make install, the package under
// systemd, and a program of their own with the Go client.
//
// The tests install Holdfast from a clone, unpack the .deb, and verify its systemd units with systemd-analyze. They and test/engines also
// run the commands of the README and of several guides. These tests do not run systemd. They start the unit's command themselves, with the
// unit's capabilities.
//
// In make soak, TestPackageUnderSystemd runs the .deb under a real systemd. It boots Debian 12 in namespaces, from a temporary directory.
// It then installs, starts, reloads, upgrades and purges the package. It also tests log rotation, scheduled backups, a clean reboot, and
// booting with a late or locked manager beside Debian's Docker Engine.
//
// No test installs the .rpm, or runs ctl on macOS or Windows.
package install
