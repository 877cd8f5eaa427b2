package main

import (
	"os"
	"syscall"
)

// mounter makes a directory appear at another path. Real mounts need root, so the tests of this module replace them.
type mounter interface {
	// mount creates the target if it is missing, because engines do not create the staging directory.
	mount(source, target string, readOnly bool) error
	unmount(target string) error
}

type bindMounts struct{}

func (bindMounts) mount(source, target string, readOnly bool) error {
	if err := os.MkdirAll(target, 0o755); err != nil {
		return err
	}
	err := syscall.Mount(source, target, "", syscall.MS_BIND, "")
	if err == nil && readOnly { // Linux ignores this flag when it creates a bind mount.
		err = syscall.Mount("", target, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, "")
	}
	return os.NewSyscallError("mount", err)
}

func (bindMounts) unmount(target string) error {
	return os.NewSyscallError("unmount", syscall.Unmount(target, 0))
}
