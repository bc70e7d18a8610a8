package calendar

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"shoal/internal/testkit/assert"
)

// machine is a board without a time server or a battery-backed clock.
type machine struct {
	now  time.Time
	boot Boot
	file string
}

// start starts Shoal, and returns its clock.
func (m *machine) start() *Clock {
	return OpenClock(ClockOptions{
		Now:       func() time.Time { return m.now },
		IsCorrect: func() bool { return false },
		Boot:      func() Boot { return m.boot },
		File:      m.file,
		Log:       slog.New(slog.DiscardHandler),
	})
}

func TestConfirmationAfterRestart(t *testing.T) {
	const week = 7 * 24 * time.Hour
	for name, tt := range map[string]struct {
		elapsed time.Duration // by the wall clock
		boot    Boot
		damaged bool
		want    bool
	}{
		"at once":             {boot: Boot{ID: "first", Uptime: time.Hour}, want: true},
		"a week later":        {elapsed: week, boot: Boot{ID: "first", Uptime: week + time.Hour}, want: true},
		"after a jump ahead":  {elapsed: week, boot: Boot{ID: "first", Uptime: time.Hour}},
		"after a jump back":   {elapsed: -2 * time.Minute, boot: Boot{ID: "first", Uptime: time.Hour}},
		"after a power cut":   {boot: Boot{ID: "second", Uptime: time.Hour}},
		"in an unknown boot":  {elapsed: -time.Hour},
		"with a damaged file": {boot: Boot{ID: "first", Uptime: time.Hour}, damaged: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := &machine{now: at(10, 30), boot: Boot{ID: "first", Uptime: time.Hour}, file: filepath.Join(t.TempDir(), "clock")}
			if !m.start().ConfirmAt(m.now) {
				t.Fatal("the clock was not confirmed")
			}
			if tt.damaged {
				assert.NoError(t, os.Truncate(m.file, 20))
			}
			m.now, m.boot = m.now.Add(tt.elapsed), tt.boot
			if _, got := m.start().Read(); got != tt.want {
				t.Errorf("confirmed = %t, want %t", got, tt.want)
			}
		})
	}
}

func TestReadBoot(t *testing.T) {
	for uptime, want := range map[string]Boot{"90.50 170.03\n": {ID: "id", Uptime: 90500 * time.Millisecond}, "": {}} {
		root := fstest.MapFS{"proc/sys/kernel/random/boot_id": {Data: []byte("id\n")}, "proc/uptime": {Data: []byte(uptime)}}
		if got := ReadBoot(root); got != want {
			t.Errorf("%q: got %v, want %v", uptime, got, want)
		}
	}
}

func TestHardwareClockAgrees(t *testing.T) {
	for text, want := range map[string]bool{"1800000002\n": true, "1800003600\n": false, "42\n": false, "": false} {
		root := fstest.MapFS{"sys/class/rtc/rtc0/since_epoch": {Data: []byte(text)}}
		if got := HardwareClockAgrees(root, time.Unix(1800000000, 0)); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}
