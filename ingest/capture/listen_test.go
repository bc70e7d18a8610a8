package capture

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/ingest"
)

// TestListenFollowsSystemTime has a card whose clock is 200 ppm off, with timestamps from the system
// time as ALSA's are. It is silent until a known moment.
//
//shoal:test ci
func TestListenFollowsSystemTime(t *testing.T) {
	const silentSeconds = 120 // the card is 24 ms off by then
	for _, speed := range []float64{0.9998, 1.0002} {
		plan := testPlan(t)
		plan.video = nil
		var start, first, heard time.Time
		inputs := func(origin time.Time) []string {
			start = origin.Truncate(time.Second).Add(3 * time.Second)
			return strings.Fields(fmt.Sprintf("-itsoffset -%d -f lavfi -i anoisesrc=r=8000:d=1,adelay=%ds,asetpts=(%d+N/SR/%f)/TB",
				timestampZero(origin).Unix(), silentSeconds, start.Unix(), speed))
		}
		var played time.Duration
		emit := func(frame []byte, at time.Time) {
			if first.IsZero() {
				first = at
			}
			if heard.IsZero() && len(frame) > 100 {
				heard = at
			}
			if heard.IsZero() {
				played += 1024 * time.Second / 48000
			}
		}
		if started, err := capturer.runFFmpeg(t.Context(), plan, inputs, listener(emit).target()); !started {
			t.Fatal(err)
		}
		// An AAC frame covers its own samples and those of the next one.
		want := start.Add(time.Duration(silentSeconds / speed * float64(time.Second)))
		if early := want.Sub(heard); early < 15*time.Millisecond || early > 48*time.Millisecond {
			t.Errorf("speed %v: the first frame with sound is %v early, want 21 to 43 ms", speed, early)
		}
		if gaps := heard.Sub(first) - played; gaps.Abs() > 10*time.Millisecond {
			t.Errorf("speed %v: the frames have %v of gaps", speed, gaps)
		}
	}
}

func TestAgeAfterTimestampsWrap(t *testing.T) {
	origin := time.Now()
	for _, millis := range []int64{1000, 1<<31 - 1, 1 << 31, 1<<32 + 5} {
		arrival := timestampZero(origin).Add(time.Duration(millis+80) * time.Millisecond)
		if age := ageOf(ingest.Packet{Time: uint32(millis % (1 << 31)), Arrival: arrival}, origin); age != 80*time.Millisecond {
			t.Errorf("at %d ms: got %v, want 80 ms", millis, age)
		}
	}
}
