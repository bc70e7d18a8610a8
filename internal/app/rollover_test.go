package app_test

import (
	"encoding/binary"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/ingest"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/config"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const (
	stationRate      = 48000
	stationFrame     = 1024 // samples
	stationFrameSize = 341  // bytes, for 128 kbit/s
)

// station sends numbered AAC frames to a node, as fast as it records them.
type station struct {
	*testing.T
	app.RecordingParts
	cfg     *config.Config
	node    *apptest.Node
	id      media.LiveID
	session ingest.Session
	frames  int64 // sent so far
}

func startStation(t *testing.T, minutes int, maxBytes int64) *station {
	s := &station{T: t, cfg: apptest.Config(t, "--lives", "[{name: radio, key: secret, replay: true}]")}
	s.start()
	s.id = s.cfg.Lives[0].ID()
	settings, err := s.Catalog.Settings(t.Context())
	assert.NoError(s, err)
	settings.Replays.MaxBytes = maxBytes
	assert.NoError(s, s.Catalog.UpdateSettings(t.Context(), settings))
	assert.NoError(s, s.Settings.Set(t.Context(), s.id, "rollover", map[string]int{"minutes": minutes}, true))
	s.connect()
	return s
}

func (s *station) start() {
	s.node = apptest.Start(s.T, s.cfg)
	s.RecordingParts = s.node.RecordingParts()
}

func (s *station) await(what string, holds func() bool) {
	s.Helper()
	assert.Poller{Timeout: time.Minute, Interval: time.Millisecond}.True(s, what, holds)
}

func (s *station) connect() {
	aac, err := codec.ParseAAC([]byte{0x11, 0x90})
	assert.NoError(s, err)
	s.session, err = s.Publish(s.Context(), broadcast.Request{Key: "secret", Protocol: "test"})
	assert.NoError(s, err)
	assert.NoError(s, s.session.Packet(ingest.Packet{Kind: media.Audio, Codec: aac, Timescale: stationRate, DTS: s.frames * stationFrame, Arrival: time.Now()}))
	s.session.Announce(ingest.Announcement{Audio: true})
}

func (s *station) status() broadcast.Status {
	status, _ := s.Lives.Get(s.id)
	return status
}

// feed sends media at once.
func (s *station) feed(d time.Duration) {
	now := time.Now()
	for range int64(d.Seconds() * stationRate / stationFrame) {
		frame := make([]byte, stationFrameSize)
		binary.BigEndian.PutUint64(frame[1:], uint64(s.frames))
		at := s.frames * stationFrame
		assert.NoError(s,
			s.session.Packet(ingest.Packet{Kind: media.Audio, Timescale: stationRate, DTS: at, PTS: at, Data: frame, Arrival: now}))
		s.frames++
	}
}

// send sends media, which must fit in the live buffer, and waits until most of it is recorded.
func (s *station) send(d time.Duration) {
	s.feed(d)
	_, position, _ := s.Lives.Seen(s.id)
	s.await("the recorder", func() bool {
		session := s.status().Session
		return slices.ContainsFunc([]string{session, broadcast.NextSession(session)}, func(session string) bool {
			rec, err := s.Store.Open(session)
			if err != nil {
				return false
			}
			runs := rec.Runs(media.Main)
			return len(runs) > 0 && runs[len(runs)-1].First+uint64(rec.Len(runs[len(runs)-1])) >= position.Segment-1
		})
	})
}

// slowDownFor gives a rollover that is due the time it would have at normal speed. The node looks for
// one at each segment.
func (s *station) slowDownFor(session string, length time.Duration) {
	due := func() bool {
		status := s.status()
		_, notSplit := s.Store.Open(broadcast.NextSession(session))
		return status.Session == session && (status.Recording.Duration > length || notSplit == nil)
	}
	for pause := 20 * time.Millisecond; due() && pause < time.Minute; pause *= 2 {
		s.send(2 * time.Second)
		for start := time.Now(); due() && time.Since(start) < pause; {
			time.Sleep(time.Millisecond)
		}
	}
}

// check verifies that a recording holds consecutive frames from next on, and returns the one after.
func (s *station) check(session string, next int64) int64 {
	s.Helper()
	for f, err := range s.Copies.Fragments(s.Context(), session, media.Main) {
		assert.NoError(s, err)
		// Parsing every segment would take longer than recording it.
		if testenv.Soak() && f.Number%100 != 0 && !f.StartsRun {
			next += int64((f.Duration*stationRate/stationFrame + time.Second/2) / time.Second)
			continue
		}
		var parts fmp4.Parts
		assert.NoError(s, parts.Unmarshal(f.Data))
		for _, p := range parts {
			for _, sample := range p.Tracks[0].Samples {
				if got := int64(binary.BigEndian.Uint64(sample.Payload[1:])); got != next {
					s.Fatalf("segment %d has frame %d, want %d", f.Number, got, next)
				}
				next++
			}
		}
	}
	return next
}

func (s *station) diskUsage() (sum int64) {
	dirs, _ := filepath.Glob(filepath.Join(s.cfg.Data, "recordings", "*"))
	for _, dir := range dirs {
		size, _ := recording.Size(dir) // it may be deleted meanwhile
		sum += size
	}
	return sum
}

func (s *station) get(file string) string {
	s.Helper()
	res, err := http.Get(s.node.URL + "/static/streaming-playlists/hls/" + string(s.id) + "/" + file)
	assert.NoError(s, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		s.Fatalf("GET %s: %s, %v", file, res.Status, err)
	}
	return string(body)
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // also empties pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestContinuousRadio is seven days long in soak, or TEST_RADIO_HOURS.
func TestContinuousRadio(t *testing.T) {
	total, length := testenv.Scale(12*time.Minute, 7*24*time.Hour), testenv.Scale(time.Minute, time.Hour)
	if hours, err := strconv.Atoi(os.Getenv("TEST_RADIO_HOURS")); err == nil {
		total = time.Duration(hours) * time.Hour
	}
	limit := int64(7 * length.Seconds() * 16000)
	s := startStation(t, int(length.Minutes()), limit)
	const step = 20 * time.Second
	var next, peak int64
	var heaps []int64
	first := s.status()
	session, replays, began := first.Session, 0, time.Now()
	for s.frames < int64(total.Seconds())*stationRate/stationFrame {
		s.send(step)
		peak = max(peak, s.diskUsage())
		s.slowDownFor(session, length)
		if now := s.status().Session; now != session {
			rec, err := s.Catalog.Recording(t.Context(), session)
			assert.NoError(s, err)
			if rec.Duration < length || rec.Duration > length+2*step {
				t.Errorf("replay %d lasts %v, want %v", replays, rec.Duration, length)
			}
			next = s.check(session, next)
			session, replays, heaps = now, replays+1, append(heaps, liveHeap())
			// The running recording has already used some of the room that is made for it.
			s.await("retention", func() bool {
				running, _ := recording.Size(filepath.Join(s.cfg.Data, "recordings", session))
				return s.diskUsage()-running <= limit-rec.Bytes
			})
		}
	}

	last := s.status()
	if last.Info.Init.Index != 0 || !last.Started.Equal(first.Started) || last.Since != first.Since {
		t.Errorf("the broadcast was disturbed: %+v", last)
	}
	// Rewinding reaches into the previous replay.
	segments := regexp.MustCompile(`(?m)^main-.*$`).FindAllString(s.get("dvr-main.m3u8"), -1)
	if len(segments) < int(min(length, 30*time.Minute)/(2200*time.Millisecond)) || s.get(segments[0]) == "" {
		t.Errorf("the rewind playlist has only %d segments", len(segments))
	}
	s.session.Close(broadcast.CleanStop)
	s.await("the last replay", func() bool { _, err := s.Catalog.Recording(t.Context(), session); return err == nil })
	if next = s.check(session, next); next != s.frames {
		t.Errorf("recorded %d of %d frames", next, s.frames)
	}
	stored, _, err := s.Catalog.ReplayUsage(t.Context())
	assert.NoError(s, err)
	// Room is made for 9/8 of the previous replay. One step exceeds that margin in the short form,
	// where only the room after each rollover is checked.
	withinMargin := 2*step < length/8
	if withinMargin && peak > limit || stored < limit/2 || replays < int(total/(length+2*step)) {
		t.Fatalf("%d replays, %d bytes stored, peak %d; the limit is %d", replays, stored, peak, limit)
	}
	early, late := slices.Min(heaps[len(heaps)/4:len(heaps)/2]), slices.Min(heaps[len(heaps)*3/4:])
	if testenv.Soak() && late > early+2<<20 {
		t.Errorf("the heap grew from %d to %d bytes", early, late)
	}
	t.Logf("%v of radio in %v: %d replays, no frame lost; peak disk %.1f of %.1f MB; live heap %.1f MB in the second quarter, %.1f MB in the last",
		total, time.Since(began).Round(time.Second), replays+1, float64(peak)/1e6, float64(limit)/1e6, float64(early)/1e6, float64(late)/1e6)
}

// TestRolloverAtSizeLimit uses the default length, which is far more than the limit holds.
func TestRolloverAtSizeLimit(t *testing.T) {
	const limit = 3 << 20
	s := startStation(t, 0, limit)
	for range 15 {
		session := s.status().Session
		s.send(20 * time.Second)
		s.slowDownFor(session, time.Minute) // a quarter of the limit holds less than that
	}
	s.session.Close(broadcast.CleanStop)
	s.await("recent replays within the limit", func() bool {
		stored, replays, err := s.Catalog.ReplayUsage(t.Context())
		return err == nil && len(replays) > 0 && stored > 0 && s.diskUsage() <= limit
	})
}

// TestInterruptedRollover restarts a node with the files that a crash before the commit leaves.
func TestInterruptedRollover(t *testing.T) {
	s := startStation(t, 0, -1)
	s.send(20 * time.Second)
	session := s.status().Session
	s.session.Close(broadcast.Lost)
	s.node.Stop()
	head, err := s.Store.Recording(session)
	assert.NoError(s, err)
	tail, err := s.Store.Recording(broadcast.NextSession(session))
	assert.NoError(s, err)
	assert.NoError(s, os.CopyFS(tail, os.DirFS(head)))
	_, err = recording.Truncate(head, 5)
	assert.NoError(s, err)

	s.start()
	s.connect()
	s.send(10 * time.Second)
	s.session.Close(broadcast.CleanStop)
	s.await("the replay", func() bool { _, err := s.Catalog.Recording(t.Context(), session); return err == nil })
	if got := s.check(session, 0); got != s.frames {
		t.Errorf("recorded %d of %d frames", got, s.frames)
	}
	if _, err := os.Stat(tail); !os.IsNotExist(err) {
		t.Errorf("the unfinished recording was left behind: %v", err)
	}
}
