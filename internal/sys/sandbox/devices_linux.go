package sandbox

import (
	"errors"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// driverFiles returns the extra paths that ffmpeg's libraries must read in order to use the given
// devices.
func driverFiles(devices []string) (paths []string) {
	uses := func(dir string) bool {
		return slices.ContainsFunc(devices, func(d string) bool { return strings.HasPrefix(d, dir) })
	}
	if uses("/dev/snd/") {
		// libasound fails if one of these exists and cannot be read.
		paths = append(paths, "/etc/alsa", "/etc/asound.conf", "/var/lib/alsa/conf.d")
	}
	if uses("/dev/dri/") {
		// libdrm identifies the GPU through these directories.
		paths = append(paths, "/sys/dev/char", "/sys/devices", "/sys/bus/pci")
	}
	return paths
}

// allowDevices adds the Landlock rules for devices. The handled mask holds the access rights that
// this kernel supports.
func allowDevices(rules uintptr, handled uint64, devices []string) error {
	if len(devices) == 0 {
		return nil
	}
	// ffmpeg finds a V4L2 encoder by listing /dev.
	err := allowPath(rules, "/dev", unix.LANDLOCK_ACCESS_FS_READ_DIR)
	for _, path := range devices {
		const use = readFile | unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_IOCTL_DEV
		err = errors.Join(err, allowPath(rules, path, use&handled))
	}
	for _, path := range driverFiles(devices) {
		access := uint64(readFile)
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			access |= unix.LANDLOCK_ACCESS_FS_READ_DIR
		}
		err = errors.Join(err, allowPath(rules, path, access))
	}
	return err
}

// deviceGroups returns the groups that own the given devices, except root's group. If the node runs
// as root, the program runs as another user and must be added to these groups. Otherwise the
// program keeps the node's groups.
func deviceGroups[ID int | uint32](devices []string) (groups []ID) {
	for _, path := range devices {
		var stat unix.Stat_t
		if unix.Stat(path, &stat) == nil && stat.Gid != 0 {
			groups = append(groups, ID(stat.Gid))
		}
	}
	return groups
}
