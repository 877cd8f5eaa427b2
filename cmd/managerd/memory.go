package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// cgroupMemory returns the lowest memory limit of the control groups of this process. ok is
// false if there is none. root is the root folder of the machine.
func cgroupMemory(root fs.FS) (limit uint64, ok bool, err error) {
	groups, err := readIfThere(root, "proc/self/cgroup")
	if err != nil {
		return 0, false, err
	}
	for line := range strings.Lines(groups) { // ID:CONTROLLERS:PATH
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 {
			return 0, false, fmt.Errorf("/proc/self/cgroup: %q is not ID:CONTROLLERS:PATH", line)
		}
		mount, file := "sys/fs/cgroup", "memory.max"
		if parts[1] != "" { // cgroup v1
			mount, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
			if !strings.Contains(","+parts[1]+",", ",memory,") {
				continue
			}
		}
		// In a container, the mount may show the container's own group instead of the full
		// path. So look at all parents too.
		for dir := path.Join("/", parts[2]); ; dir = path.Dir(dir) {
			name := path.Join(mount, dir, file)
			text, err := readIfThere(root, name)
			if err != nil {
				return 0, false, err
			}
			text = strings.TrimSpace(text)
			if text != "" && text != "max" {
				n, err := strconv.ParseUint(text, 10, 64)
				if err != nil {
					return 0, false, fmt.Errorf("/%s: %w", name, err)
				}
				if !ok || n < limit {
					limit, ok = n, true
				}
			}
			if dir == "/" {
				break
			}
		}
	}
	return limit, ok, nil
}

// readIfThere returns the content of a file, or "" if it does not exist or cannot be read by this process.
func readIfThere(root fs.FS, name string) (string, error) {
	data, err := fs.ReadFile(root, name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return "", nil
	}
	return string(data), err
}
