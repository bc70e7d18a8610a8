package sandbox

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	assert.NoError(t, errors.Join(errs...))
}

// inSubprocess reruns the test in a child process, which it may restrict for good. It returns true
// in the child.
func inSubprocess(t *testing.T) bool {
	if os.Getenv("TEST_SUBPROCESS") != "" {
		return true
	}
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "TEST_SUBPROCESS=1", "TMPDIR=/tmp", "GOTMPDIR=")
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	}
	out, err := cmd.CombinedOutput()
	if errors.Is(err, syscall.EPERM) || strings.Contains(string(out), "--- SKIP") {
		t.Skipf("%v\n%s", err, out)
	}
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

// becomeServiceUser drops root, after adding read-only mounts as ProtectSystem,
// ProtectKernelModules and ProtectKernelTunables do. A user namespace cannot undo these.
func becomeServiceUser(t *testing.T) {
	if os.Geteuid() != 0 {
		return
	}
	for _, dir := range []string{"/usr", "/usr/share", "/sys", "/proc/sys"} {
		check(t, unix.Mount(dir, dir, "", unix.MS_BIND|unix.MS_REC, ""),
			unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV, ""))
	}
	const id = 54321
	check(t, syscall.Setgroups(nil), syscall.Setgid(id), syscall.Setuid(id), unix.Prctl(unix.PR_SET_DUMPABLE, 1, 0, 0, 0))
}

// restrictKernel allows only the listed namespaces, like RestrictNamespaces, and makes the given
// system calls fail as on a kernel that lacks them.
func restrictKernel(t *testing.T, namespaces string, missing []uint32) {
	var forbidden uint32
	for name, flag := range map[string]uint32{
		"user": unix.CLONE_NEWUSER, "mnt": unix.CLONE_NEWNS, "net": unix.CLONE_NEWNET, "pid": unix.CLONE_NEWPID,
		"ipc": unix.CLONE_NEWIPC, "uts": unix.CLONE_NEWUTS, "cgroup": unix.CLONE_NEWCGROUP,
	} {
		if !slices.Contains(strings.Fields(namespaces), name) {
			forbidden |= flag
		}
	}
	const load, equal = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ
	rules := []unix.SockFilter{{Code: load}}
	for _, call := range missing {
		rules = append(rules, unix.SockFilter{Code: equal, K: call, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)})
	}
	rules = append(rules, []unix.SockFilter{
		{Code: equal, K: unix.SYS_CLONE, Jt: 1},
		{Code: equal, K: unix.SYS_UNSHARE, Jf: 3},
		{Code: load, K: 16}, // the first argument
		{Code: unix.BPF_JMP | unix.BPF_JSET, K: forbidden, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}...)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	check(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	program := unix.SockFprog{Len: uint16(len(rules)), Filter: &rules[0]}
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		t.Fatal(errno)
	}
}

func TestDevices(t *testing.T) {
	for name, missing := range map[string][]uint32{"default": nil, "no Landlock": {unix.SYS_LANDLOCK_CREATE_RULESET}} {
		t.Run(name, func(t *testing.T) {
			if !inSubprocess(t) {
				return
			}
			becomeServiceUser(t)
			restrictKernel(t, "user mnt net pid ipc", missing)
			program := publicDir(t) + "/program"
			check(t, os.WriteFile(program, []byte("#!/bin/sh\n[ \"$1\" = -version ] || exec 3<\"$1\" 3<>\"$1\"\n"), 0o755))
			box := New(slog.New(slog.DiscardHandler))
			if report, err := box.Protections(t.Context(), program); err != nil || !report.DataProtected {
				t.Skipf("the sandbox cannot restrict files here: %+v, %v", report, err)
			}
			allowed := limits
			allowed.Devices = []string{"/dev/zero"}
			for device, want := range map[string]bool{"/dev/zero": true, "/dev/full": false} {
				p, err := box.Start(t.Context(), exec.CommandContext(t.Context(), program, device), allowed)
				check(t, err)
				if err := p.Wait(); (err == nil) != want {
					t.Errorf("open %s: error %v, want success: %v", device, err, want)
				}
			}
		})
	}
}

func TestDataDirectory(t *testing.T) {
	unit, err := os.ReadFile(testenv.Path("deploy/shoal.service"))
	check(t, err)
	allowed := string(regexp.MustCompile(`(?m)^RestrictNamespaces=(.*)`).FindSubmatch(unit)[1])
	noLandlock := []uint32{unix.SYS_LANDLOCK_CREATE_RULESET}
	for name, tt := range map[string]struct {
		namespaces, data  string
		missing           []uint32
		keepUser, exposed bool
	}{
		"no Landlock":                  {namespaces: allowed, data: "data", missing: noLandlock},
		"no Landlock as current user":  {namespaces: allowed, data: "data", missing: noLandlock, keepUser: true},
		"old kernel":                   {namespaces: allowed, data: "lib/data", missing: append(noLandlock, unix.SYS_MOUNT_SETATTR)},
		"data among libraries":         {namespaces: allowed, data: "lib/data"},
		"no Landlock or mnt namespace": {namespaces: "user net pid ipc", data: "data", missing: noLandlock, exposed: true},
	} {
		t.Run(name, func(t *testing.T) {
			if !inSubprocess(t) {
				return
			}
			if !tt.keepUser {
				becomeServiceUser(t)
			}
			if out, err := exec.Command("unshare", "-Urm", "true").CombinedOutput(); err != nil {
				t.Skipf("user namespaces are unavailable: %v: %s", err, out)
			}
			restrictKernel(t, tt.namespaces, tt.missing)
			testFileAccess(t, tt.data, tt.exposed)
		})
	}
}

// testFileAccess runs shell commands in a sandbox, against a data directory with a database and an
// uploaded file.
func testFileAccess(t *testing.T, data string, exposed bool) {
	dir := publicDir(t)
	data = filepath.Join(dir, data)
	program, database, config := dir+"/program", data+"/database", dir+"/shoal.yaml"
	check(t, os.MkdirAll(data, 0o755),
		os.WriteFile(program, []byte("#!/bin/sh\n[ \"$1\" = -version ] || eval \"$1\"\n"), 0o755),
		os.WriteFile(database, []byte("secret"), 0o644),
		os.WriteFile(config, []byte("secret"), 0o644),
		os.WriteFile(data+"/upload", make([]byte, 800), 0o644))
	upload, err := os.Open(data + "/upload")
	check(t, err)
	defer upload.Close()
	db, err := os.Open(database)
	check(t, err)
	defer db.Close()

	var log strings.Builder
	box := New(slog.New(slog.NewTextHandler(&log, nil)), data)
	run := func(script string) error {
		var out strings.Builder
		cmd := exec.CommandContext(t.Context(), program, script)
		cmd.Stderr, cmd.ExtraFiles = &out, []*os.File{upload}
		p, err := box.Start(t.Context(), cmd, limits)
		check(t, err)
		if err := p.Wait(); err != nil {
			return fmt.Errorf("%s: %w: %s", script, err, &out)
		}
		return nil
	}
	report, err := box.Protections(t.Context(), program)
	check(t, err)
	warned := strings.Contains(log.String(), "neither Landlock nor a mount namespace")
	if report.DataProtected == exposed || slices.Contains(report.Active, "mount namespace") == exposed || warned != exposed {
		t.Fatalf("report: %+v\nlog: %s", report, &log)
	}
	check(t, run(`[ "$(ulimit -t) $(id -u)" = "60 65534" ] && ffmpeg -v error -f u8 -i file:`+Path(0)+" -f null -"))

	node := fmt.Sprint("/proc/", os.Getpid())
	for _, script := range []string{
		"cat " + database, "cat " + config, "ls " + data, "cat /proc/self/root" + database, "cat /usr/../.." + database,
		"cat " + node + "/cmdline", "mkdir " + dir + "/new", ": >" + Path(0), "chmod 600 " + database, "rm " + database,
	} {
		if err := run(script); (err == nil) != exposed {
			t.Errorf("%s: error %v, want success: %v", script, err, exposed)
		}
	}
	for _, script := range []string{
		"cat " + node + "/root" + config, fmt.Sprint("cat ", node, "/fd/", db.Fd()), "unshare -U true", "unshare -m true",
	} {
		if run(script) == nil {
			t.Errorf("%s succeeded", script)
		}
	}
}

// An unprivileged process can neither lower its nice value nor raise a hard limit.
func TestInheritedLimits(t *testing.T) {
	if !inSubprocess(t) {
		return
	}
	becomeServiceUser(t)
	priority, err := unix.Getpriority(unix.PRIO_PROCESS, 0)
	nice := min(max(20-priority, 0)+1, 19)
	check(t, err, unix.Setpgid(0, 0), unix.Setpriority(unix.PRIO_PGRP, 0, nice), // reaches all threads
		unix.Setrlimit(unix.RLIMIT_CPU, &unix.Rlimit{Cur: 1000, Max: 1000}))
	program := publicDir(t) + "/program"
	check(t, os.WriteFile(program, []byte("#!/bin/sh\necho $(nice) $(ulimit -t)\n"), 0o755))
	box := New(slog.New(slog.DiscardHandler))
	for _, added := range []int{0, 2} {
		var out strings.Builder
		cmd := exec.CommandContext(t.Context(), program)
		cmd.Stdout, cmd.Stderr = &out, &out
		p, err := box.Start(t.Context(), cmd, Limits{Memory: 1 << 30, Time: time.Hour, Nice: added})
		check(t, err)
		if err, want := p.Wait(), fmt.Sprintln(min(nice+added, 19), 1000); err != nil || out.String() != want {
			t.Errorf("nice value and CPU limit: got %q and error %v, want %q", &out, err, want)
		}
	}
}
