package absence

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"shoal/internal/testkit/assert"
)

const (
	minute = time.Minute
	week   = 7 * 24 * time.Hour
)

func TestDecide(t *testing.T) {
	var (
		weekly     = Policy{Permanent: true, Rehearses: true, Wait: 15 * minute}
		direct     = Policy{Permanent: true, Wait: minute}
		festival   = Policy{Permanent: true, Rehearses: true, Wait: 24 * time.Hour}
		concert    = Policy{Rehearses: true, Wait: 15 * minute}
		oneTime    = Policy{Wait: 15 * minute}
		camera     = Policy{Permanent: true, Rehearses: true, Unattended: true, Wait: minute}
		onceCamera = Policy{Unattended: true, Wait: minute}
		station    = Policy{Permanent: true, Automated: true, Wait: minute}
		unknown    = Estimate{}
	)
	certain := func(d time.Duration) Estimate { return Estimate{Duration: d, Certain: true} }
	tests := []struct {
		name                   string
		policy                 Policy
		source                 Source
		absent                 time.Duration
		downtime               Estimate
		waited                 time.Duration
		onBreak                bool
		waiting, whenConnected Action
	}{
		{"next week", weekly, Stopped, minute, certain(week), 0, false, End, End},
		{"next week, unplugged on the air", weekly, Sending, 0, certain(week), 0, false, End, End},
		{"power cut", direct, Sending, 0, certain(20 * minute), 0, false, Continue, Continue},
		{"power cut that hit the encoder first", direct, Lost, time.Second, certain(20 * minute), 0, false, Continue, Continue},
		{"power cut, and a slow crew", weekly, Sending, 0, certain(minute), 10 * minute, false, Continue, Continue},
		{"restart between two sets", weekly, Stopped, 5 * minute, certain(minute), 0, false, Continue, Continue},
		{"a restart does not renew the wait", weekly, Stopped, 5 * minute, certain(minute), 10 * minute, false, End, End},
		{"a night within the wait", festival, Stopped, minute, certain(10 * time.Hour), 0, false, Continue, Continue},
		{"one-time stream, next week", concert, Stopped, minute, certain(week), 0, false, End, End},

		{"no clock, power cut", weekly, Sending, 0, unknown, minute, false, Continue, Continue},
		{"no clock, late encoder", weekly, Sending, 0, unknown, 6 * minute, false, End, End},
		{"no clock, but a later date", weekly, Sending, 0, Estimate{Duration: week}, 0, false, Continue, End},
		{"no clock yet", weekly, Stopped, minute, unknown, time.Second, false, Continue, End},
		{"no clock, stopped", weekly, Stopped, minute, unknown, minute, false, End, End},
		{"no clock, lost", direct, Lost, time.Second, unknown, minute, false, End, End},
		{"no clock, one-time", concert, Stopped, minute, unknown, minute, false, Continue, Pause},
		{"no clock, one-time without rehearsal", oneTime, Lost, minute, unknown, minute, false, Continue, Withhold},
		{"no clock, one-time, power cut", concert, Sending, 0, unknown, minute, false, Continue, Continue},

		{"break, next week", weekly, Sending, 0, certain(week), 0, true, End, End},
		{"break, restart", weekly, Stopped, minute, certain(minute), time.Hour, true, Continue, Continue},
		{"break, no clock", weekly, Stopped, minute, unknown, time.Hour, true, Continue, Continue},
		{"break without rehearsal", direct, Sending, 0, certain(week), 0, true, Continue, Continue},
		{"break of a one-time stream", concert, Sending, 0, certain(week), 0, true, Continue, Continue},

		{"camera, next week", camera, Sending, 0, certain(week), 0, false, End, End},
		{"camera, no clock", camera, Lost, minute, unknown, time.Hour, false, Continue, Continue},
		{"one-time camera", onceCamera, Sending, 0, certain(week), 0, false, Continue, Continue},
		{"station", station, Stopped, minute, certain(week), 0, false, Continue, Continue},
	}
	for _, tt := range tests {
		s := Situation{
			Policy:   tt.policy,
			Source:   tt.source,
			Absent:   tt.absent,
			Downtime: tt.downtime,
			Waited:   tt.waited,
			OnBreak:  tt.onBreak,
		}
		if got := Decide(s); got != tt.waiting {
			t.Errorf("%s: got %s without a source, want %s", tt.name, got, tt.waiting)
		}
		s.Connecting = true
		if got := Decide(s); got != tt.whenConnected {
			t.Errorf("%s: got %s with a source, want %s", tt.name, got, tt.whenConnected)
		}
	}
}

func TestSince(t *testing.T) {
	date := time.Date(2030, 5, 17, 10, 0, 0, 0, time.UTC)
	right := func(d time.Duration) Moment { return Moment{Wall: date.Add(d), Confirmed: true} }
	unsure := func(d time.Duration) Moment { return Moment{Wall: date.Add(d)} }
	booted := func(boot string, uptime time.Duration) Moment { return Moment{Wall: date, Boot: boot, Uptime: uptime} }
	tests := []struct {
		name           string
		earlier, later Moment
		want           Estimate
	}{
		{"two confirmed clocks", right(0), right(week), Estimate{week, true}},
		{"a confirmed clock went back", right(0), right(-week), Estimate{}},
		{"booted with the saved time", right(0), unsure(minute), Estimate{minute, false}},
		{"perhaps only corrected", unsure(0), right(week), Estimate{week, false}},
		{"short even if corrected", unsure(0), right(minute), Estimate{minute, true}},
		{"same boot", booted("a", minute), booted("a", 3*minute), Estimate{2 * minute, true}},
		{"another boot", booted("a", minute), booted("b", 3*minute), Estimate{}},
	}
	for _, tt := range tests {
		if got := tt.later.Since(tt.earlier); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

func TestReadBoot(t *testing.T) {
	boot, uptime := ReadBoot(fstest.MapFS{
		"proc/sys/kernel/random/boot_id": {Data: []byte("abc\n")},
		"proc/uptime":                    {Data: []byte("90.50 170.00\n")},
	})
	if boot != "abc" || uptime != 90500*time.Millisecond {
		t.Errorf("got %q and %v", boot, uptime)
	}
}

func TestRecordsFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "sources.json")
	want := Record{At: Moment{Wall: time.Unix(1e9, 0).UTC(), Confirmed: true}, Source: Stopped, Absent: minute, Epoch: 3}
	assert.NoError(t, Records{"a": want}.Save(path))
	records, err := Load(path)
	assert.NoError(t, err)
	if records["a"] != want {
		t.Errorf("got %+v", records)
	}
	assert.NoError(t, os.WriteFile(path, []byte("{"), 0o600))
	if _, err := Load(path); err == nil {
		t.Error("a damaged file was accepted")
	}
}
