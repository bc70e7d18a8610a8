//go:build linux

package proc

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestParse(t *testing.T) {
	status := "Name:\tshoal\nVmRSS:\t   12345 kB\nRssAnon:\t    6789 kB\nRssFile:\t  1 kB\nThreads:\t5\n"
	if got, want := parseMemory([]byte(status)), (Memory{RSS: 12345 << 10, Anon: 6789 << 10}); got != want {
		t.Errorf("memory %+v, want %+v", got, want)
	}
	machine := "cpu  100 20 30 4000 500 6 7 800 9 10\ncpu0 1 1 1 1\n"
	if got := parseBusy([]byte(machine)); got != 9630*time.Millisecond {
		t.Errorf("machine %v, want 9.63 s", got)
	}
}

func TestReadCPU(t *testing.T) {
	var before, after unix.Timespec
	first := unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &before)
	got, err := ReadCPU(os.Getpid())
	err = errors.Join(first, err, unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &after))
	if err != nil || int64(got) < before.Nano() || int64(got) > after.Nano() {
		t.Errorf("CPU time %d with error %v, want %d to %d", got, err, before.Nano(), after.Nano())
	}
}

func TestReadMemory(t *testing.T) {
	m, err := ReadMemory(os.Getpid())
	if err != nil || m.Anon <= 0 || m.RSS < m.Anon {
		t.Errorf("this process has %+v with error %v", m, err)
	}
	if _, err := ReadMemory(1 << 30); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("error %v, want fs.ErrNotExist", err)
	}
}

func TestSamplerSeesDescendants(t *testing.T) {
	// A child of the shell uses some CPU, reports that, and waits to be stopped.
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `
		exec 3<&0
		(i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done; echo done; read x <&3) &
		wait`)
	in, err := cmd.StdinPipe()
	assert.NoError(t, err)
	out, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	assert.NoError(t, cmd.Start())
	s, own := Start(cmd.Process.Pid), Start(os.Getpid(), cmd.Process.Pid)
	if _, err := out.Read(make([]byte, 16)); err != nil {
		t.Error(err)
	}
	u, without := s.Stop(), own.Stop()
	if u.CPU <= 0 || u.AnonPeak <= 0 || u.RSSPeak < u.AnonPeak || u.AnonMean > u.AnonPeak || u.Cores() <= 0 {
		t.Errorf("%+v", u)
	}
	if slices.Contains(processTree(os.Getpid(), []int{cmd.Process.Pid}), cmd.Process.Pid) || without.AnonPeak <= 0 {
		t.Errorf("without the child: %+v", without)
	}
	if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
		t.Error(err)
	}
}

func TestReadWritten(t *testing.T) {
	if got, err := parseWritten([]byte("wchar: 5\nwrite_bytes: 40960\ncancelled_write_bytes: 7\n")); err != nil || got != 40960 {
		t.Errorf("%d, %v", got, err)
	}
	for _, text := range []string{"", "wchar: 5\n", "write_bytes: many\n"} {
		if got, err := parseWritten([]byte(text)); err == nil {
			t.Errorf("%q: %d", text, got)
		}
	}
	if got, err := ReadBytesWritten(os.Getpid()); err != nil || got < 0 {
		t.Errorf("this process: %d, %v", got, err)
	}
	if _, err := ReadBytesWritten(1 << 30); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("error %v, want fs.ErrNotExist", err)
	}
}
