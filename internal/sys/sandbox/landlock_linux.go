package sandbox

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A program may read and execute the files under systemLibraryDirs, and read systemFiles, where
// they exist. Node data must not be stored there.
var (
	systemLibraryDirs = []string{
		"/usr", "/bin", "/lib", "/lib32", "/lib64", "/opt/vc", "/nix/store",
		"/gnu/store", "/sys/devices/system/cpu",
	}
	systemFiles = []string{"/etc/ld.so.cache", "/etc/ld.so.preload", "/proc/cpuinfo", "/dev/urandom"}
)

const (
	readFile = unix.LANDLOCK_ACCESS_FS_READ_FILE
	readAll  = readFile | unix.LANDLOCK_ACCESS_FS_READ_DIR | unix.LANDLOCK_ACCESS_FS_EXECUTE
)

func landlockVersion() (uintptr, error) {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	if errno != 0 {
		return 0, fmt.Errorf("not enabled in this kernel: %w", errno)
	}
	return version, nil
}

// landlockProtects reports whether Landlock alone protects the private directories from a program.
// Landlock cannot exclude part of an allowed directory, and it cannot deny truncation before
// version 3 (Linux 6.2).
func landlockProtects(path string, privateDirs []string) (bool, error) {
	version, err := landlockVersion()
	if err != nil {
		return false, err
	}
	program, err := filepath.EvalSymlinks(path)
	if err != nil {
		return false, err
	}
	for _, library := range libraryDirs(program) {
		for _, dir := range privateDirs {
			if _, ok := relativeTo(library, dir); ok {
				return false, nil
			}
		}
	}
	return version >= 3, nil
}

// applyLandlock uses Landlock to restrict the calling thread to the program, its libraries, its
// ExtraFiles and devices.
func applyLandlock(cmd *exec.Cmd, devices []string) error {
	version, err := landlockVersion()
	if err != nil {
		return err
	}
	// Start with all the rights of Landlock version 1, and add those of later versions if the
	// kernel supports them.
	// REFER is the first bit of version 2, so subtracting 1 sets all the bits below it.
	rules := unix.LandlockRulesetAttr{Handled_access_fs: unix.LANDLOCK_ACCESS_FS_REFER - 1}
	for _, addition := range []struct {
		since   uintptr
		fs, net uint64
	}{
		{2, unix.LANDLOCK_ACCESS_FS_REFER, 0},
		{3, unix.LANDLOCK_ACCESS_FS_TRUNCATE, 0},
		{4, 0, unix.LANDLOCK_ACCESS_NET_BIND_TCP | unix.LANDLOCK_ACCESS_NET_CONNECT_TCP},
		{5, unix.LANDLOCK_ACCESS_FS_IOCTL_DEV, 0},
	} {
		if version >= addition.since {
			rules.Handled_access_fs |= addition.fs
			rules.Handled_access_net |= addition.net
		}
	}
	fd, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&rules)), unsafe.Sizeof(rules), 0)
	if errno != 0 {
		return fmt.Errorf("create Landlock ruleset: %w", errno)
	}
	rulesetFile := os.NewFile(fd, "rules")
	defer rulesetFile.Close()
	// The program may be installed elsewhere, with its own libraries.
	program, err := filepath.EvalSymlinks(cmd.Path)
	if err != nil {
		return fmt.Errorf("locate executable: %w", err)
	}
	err = errors.Join(
		allowPath(fd, os.DevNull, readFile|unix.LANDLOCK_ACCESS_FS_WRITE_FILE),
		allowPath(fd, program, readFile|unix.LANDLOCK_ACCESS_FS_EXECUTE),
	)
	for _, path := range libraryDirs(program) {
		err = errors.Join(err, allowPath(fd, path, readAll))
	}
	for _, path := range systemFiles {
		err = errors.Join(err, allowPath(fd, path, readFile))
	}
	for _, f := range cmd.ExtraFiles {
		err = errors.Join(err, allowFile(fd, int(f.Fd()), readFile))
	}
	// Every "handled" right in rules is denied, except on the paths that are allowed here.
	err = errors.Join(err, allowDevices(fd, rules.Handled_access_fs, devices))
	if err != nil {
		return err
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, fd, 0, 0); errno != 0 {
		return fmt.Errorf("enforce Landlock ruleset: %w", errno)
	}
	return nil
}

// allowPath grants access to everything beneath path. It skips a path that cannot be opened.
func allowPath(rules uintptr, path string, access uint64) error {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	return allowFile(rules, fd, access)
}

// allowFile adds a rule to the ruleset that grants access to the open file or directory fd.
func allowFile(rules uintptr, fd int, access uint64) error {
	rule := unix.LandlockPathBeneathAttr{Allowed_access: access, Parent_fd: int32(fd)}
	_, _, errno := unix.Syscall6(
		unix.SYS_LANDLOCK_ADD_RULE, rules, unix.LANDLOCK_RULE_PATH_BENEATH,
		uintptr(unsafe.Pointer(&rule)), 0, 0, 0,
	)
	if errno != 0 {
		return fmt.Errorf("add Landlock rule: %w", errno)
	}
	return nil
}
