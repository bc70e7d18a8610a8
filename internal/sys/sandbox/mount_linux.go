package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// newRoot is where the root directory is assembled. Any directory that always exists would work,
// because the mount is private and any needed files under it are opened before it is covered.
const newRoot = "/dev"

// libraryDirs returns the directories that a program may read. The program's path must be free of
// symlinks.
func libraryDirs(program string) []string {
	home := filepath.Dir(program)
	return append(slices.Clone(systemLibraryDirs), filepath.Join(home, "lib"), filepath.Join(filepath.Dir(home), "lib"))
}

// relativeTo returns path relative to dir, and whether it is inside dir once symlinks are resolved.
func relativeTo(dir, path string) (string, bool) {
	dir, dirErr := filepath.EvalSymlinks(dir)
	path, pathErr := filepath.EvalSymlinks(path)
	rel, err := filepath.Rel(dir, path)
	return rel, errors.Join(dirErr, pathErr, err) == nil && filepath.IsLocal(rel)
}

// A bindMount makes a file or directory visible in the new root.
type bindMount struct {
	source *os.File
	target string
	masked []string // subdirectories to hide, relative to source
}

// enterRoot confines the process to a read-only root directory that holds only the program, its
// libraries and its input files. The process must have a mount namespace of its own.
//
// There is no procfs, because /proc/PID/root and /proc/PID/fd lead out of the root. Using chroot
// instead of pivot_root also stops the program from creating a user namespace, in which it would
// have capabilities again; see EPERM in unshare(2).
func enterRoot(path string, inputs []*os.File, privateDirs, devices []string) error {
	program, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	// Debian links some of ffmpeg's libraries through /etc/alternatives.
	visible := slices.Concat(libraryDirs(program), systemFiles, []string{"/etc/alternatives", os.DevNull, program, path},
		devices, driverFiles(devices))
	binds, err := openSources(visible, inputs, privateDirs)
	if err != nil {
		return err
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if err := unix.Mount("tmpfs", newRoot, "tmpfs", unix.MS_NOSUID, "mode=755"); err != nil {
		return fmt.Errorf("mount root: %w", err)
	}
	// The directories created below must be readable by the program, which may run as another user.
	unix.Umask(0o022)
	for _, b := range binds {
		if err := b.mount(); err != nil {
			return fmt.Errorf("mount %s: %w", b.target, err)
		}
	}
	// The dynamic linker reads /proc/self/exe to find libraries relative to the program.
	err = errors.Join(os.MkdirAll(newRoot+"/proc/self", 0o755), os.Symlink(program, newRoot+"/proc/self/exe"))
	if err != nil {
		return err
	}
	if err := makeReadOnly(newRoot); err != nil {
		return fmt.Errorf("make root read-only: %w", err)
	}
	return errors.Join(os.NewSyscallError("chroot", unix.Chroot(newRoot)), os.Chdir("/"))
}

// openSources opens what will be mounted. The files stay open until exec.
func openSources(visible []string, inputs []*os.File, privateDirs []string) ([]bindMount, error) {
	var binds []bindMount
	for _, path := range visible {
		source, err := os.OpenFile(path, unix.O_PATH, 0)
		if err != nil {
			continue // many of the paths exist only on some systems
		}
		b := bindMount{source: source, target: path}
		for _, dir := range privateDirs {
			if rel, ok := relativeTo(path, dir); ok {
				b.masked = append(b.masked, rel)
			}
		}
		binds = append(binds, b)
	}
	for i, input := range inputs {
		// An inherited descriptor belongs to the parent's mount namespace and cannot be mounted
		// here, so find the file's name and open it again.
		name, err := os.Readlink(descriptorPath(input))
		if err != nil {
			return nil, err
		}
		source, err := os.OpenFile(name, unix.O_PATH, 0)
		if err != nil {
			return nil, err
		}
		binds = append(binds, bindMount{source: source, target: Path(i)})
	}
	return binds, nil
}

func descriptorPath(f *os.File) string { return "/proc/self/fd/" + strconv.Itoa(int(f.Fd())) }

// mount makes the source visible, read-only, at its target in the new root, and hides its masked
// subdirectories.
func (b bindMount) mount() error {
	target := filepath.Join(newRoot, b.target)
	_, statErr := os.Lstat(target)
	if statErr == nil {
		return nil // an earlier mount already includes the target
	}
	if !errors.Is(statErr, fs.ErrNotExist) {
		return statErr
	}
	info, err := b.source.Stat()
	if err != nil {
		return err
	}
	// Create the mount point, which must be of the same kind as the source.
	if info.IsDir() {
		err = os.MkdirAll(target, 0o755)
	} else {
		err = errors.Join(os.MkdirAll(filepath.Dir(target), 0o755), os.WriteFile(target, nil, 0o644))
	}
	if err != nil {
		return err
	}
	if err := unix.Mount(descriptorPath(b.source), target, "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
		return err
	}
	// Hide each private directory under an empty file system that nobody may enter.
	for _, dir := range b.masked {
		if err := unix.Mount("tmpfs", filepath.Join(target, dir), "tmpfs", unix.MS_RDONLY, "mode=0"); err != nil {
			return err
		}
	}
	return makeReadOnly(target)
}

// makeReadOnly makes a mount read-only, including its submounts on Linux 5.12 and later.
func makeReadOnly(path string) error {
	err := unix.MountSetattr(unix.AT_FDCWD, path, unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY})
	if err == nil {
		return nil
	}
	if !errors.Is(err, unix.ENOSYS) {
		return err
	}
	// This kernel has no mount_setattr, so remount instead, which leaves out the submounts.
	var stat unix.Statfs_t
	if err := unix.Statfs(path, &stat); err != nil {
		return err
	}
	// Repeat these flags in the remount, because a user namespace may not clear them on an
	// inherited mount.
	locked := uintptr(stat.Flags) & (unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC)
	return unix.Mount("", path, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY|locked, "")
}
