package mixer

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/event/languages"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
	"shoal/segmenter/cmaf"
	"shoal/segmenter/recorder"
)

const (
	framesPerPart    = 10
	framesPerSegment = 100
)

var french = recording.LanguageID("fr")

// sender feeds a stream with silent Opus packets, which name their speaker and the time of sending.
type sender struct {
	t       *testing.T
	stream  *live.Stream
	speaker string
	began   time.Time
	// Packets that are due in this period, which counts from began, arrive at its end. With catchUp,
	// they follow it at that multiple of real time.
	outageStart, outageEnd time.Duration
	catchUp                float64
	// The sender says nothing for this long before its packet pauseAt, but its timestamps continue.
	pauseAt int64
	pause   time.Duration
	// backlog is how long the first packet of the next run has been queued.
	backlog time.Duration
	// relayed gets the same media as stream, like another node.
	relayed *live.Stream

	inits        uint32
	chunks       uint64
	frames       int64
	isUnrecorded atomic.Bool
}

func newSender(t *testing.T, speaker string) *sender {
	return &sender{t: t, stream: newStream(speaker), speaker: speaker, began: time.Now()}
}

func newStream(id string) *live.Stream {
	return live.NewHub(live.DefaultConfig()).Open(media.LiveID(id), media.Position{})
}

// send sends one run of whole segments, with a packet at each interval.
func (s *sender) send(segments int, interval time.Duration) {
	init := &media.Init{
		Live: s.stream.ID(), Epoch: media.Epoch{N: 1}, Index: s.inits, Tracks: []media.Track{opusTrack}, Discontinuity: s.inits > 0,
		PartTarget: framesPerPart * frameDuration, Segment: uint64(s.frames / framesPerSegment), Date: time.Now(),
		Start: time.Duration(s.frames) * frameDuration, Data: map[media.RenditionID][]byte{media.Main: initSegment},
	}
	s.inits++
	if s.relayed != nil {
		assert.NoError(s.t, s.relayed.Begin(new(*init)))
	}
	init.IsLocal = true
	assert.NoError(s.t, s.stream.Begin(init))
	due := time.Since(s.began) - s.backlog
	for range segments * framesPerSegment {
		if s.frames == s.pauseAt {
			due += s.pause
		}
		packet := fmt.Appendf(bytes.Clone(stereo.Silence()), "<%s %d>", s.speaker, due.Milliseconds())
		due += interval
		arrival := due
		if due > s.outageStart {
			arrival = max(due, s.outageEnd+time.Duration(float64(due-s.outageStart)/cmp.Or(s.catchUp, math.Inf(1))))
		}
		time.Sleep(arrival - time.Since(s.began))
		c := &media.Chunk{
			Live: init.Live, Epoch: init.Epoch, Seq: s.chunks, Track: opusTrack.ID, DTS: s.frames * 960, Duration: 960, Timescale: opusRate,
			Independent: true, Segment: uint64(s.frames / framesPerSegment), Part: uint32(s.frames % framesPerSegment / framesPerPart),
			EndsPart: (s.frames+1)%framesPerPart == 0, EndsSegment: (s.frames+1)%framesPerSegment == 0, Unrecorded: s.isUnrecorded.Load(),
		}
		c.Data = cmaf.Chunk(nil, uint32(c.Seq), c.Track, c.DTS, []cmaf.Sample{{Duration: c.Duration, Sync: true, Payload: packet}})
		assert.NoError(s.t, s.stream.Append(c))
		if s.relayed != nil {
			assert.NoError(s.t, s.relayed.Append(c))
		}
		s.chunks++
		s.frames++
	}
}

// room is a recorded stream with an interpreter.
type room struct {
	floor, booth *sender
	isRecorded   atomic.Bool
	afterEnd     sync.WaitGroup // senders that outlast the recording
}

func (r *room) options() Options {
	withholding := &languages.Withholding{InUnrecordedTalk: func(media.LiveID) bool { return r.floor.isUnrecorded.Load() }}
	return Options{
		Parent:   r.floor.stream,
		Withheld: func() (from, until time.Time) { return withholding.Period(r.floor.stream.ID()) },
		Languages: func(context.Context) ([]Language, error) {
			if !r.isRecorded.Load() {
				return nil, nil
			}
			return []Language{{Code: "fr", Name: "Cabine", Stream: r.booth.stream}}, nil
		},
	}
}

// record runs a script on a simulated clock, and returns the recording.
func record(t *testing.T, script func(*room, *sync.WaitGroup)) *recording.Recording {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		r := &room{floor: newSender(t, "floor"), booth: newSender(t, "booth")}
		r.isRecorded.Store(true)
		m := New(r.options())
		go m.Run(t.Context())
		rec, err := recorder.Record(r.floor.stream, dir, recorder.Config{Languages: m}, nil)
		assert.NoError(t, err)
		var running sync.WaitGroup
		script(r, &running)
		running.Wait()
		_, err = rec.Finish(t.Context())
		assert.NoError(t, err)
		r.afterEnd.Wait()
	})
	rec, err := recording.Open(dir)
	assert.NoError(t, err)
	return rec
}

// word is a packet of a sender.
type word struct {
	speaker string
	sent    time.Duration
}

func contentOf(t *testing.T, m *recording.MP4, err error) []byte {
	t.Helper()
	assert.NoError(t, err)
	r := m.Open()
	defer r.Close()
	data, err := io.ReadAll(r)
	assert.NoError(t, err)
	return data
}

// wordsIn returns the packets in a file, in order. Inserted silence has no speaker.
func wordsIn(data []byte) (words []word) {
	_, data, _ = bytes.Cut(data, []byte("mdat"))
	for _, text := range bytes.Split(data, stereo.Silence())[1:] {
		var w word
		_, _ = fmt.Sscanf(string(text[:min(len(text), 20)]), "<%s %d>", &w.speaker, &w.sent) // fails for silence
		w.sent *= time.Millisecond
		words = append(words, w)
	}
	return words
}

// checkSync compares a language with the original, packet by packet. It returns who is heard in turn.
func checkSync(t *testing.T, rec *recording.Recording) string {
	t.Helper()
	main, err := rec.ProgressiveMP4(media.Main)
	original := wordsIn(contentOf(t, main, err))
	language, err := rec.LanguageMP4(french)
	mixed := wordsIn(contentOf(t, language, err))
	if len(mixed) != len(original) {
		t.Fatalf("the language has %d packets, and the original %d", len(mixed), len(original))
	}
	var turns []string
	var silent int
	for i, w := range mixed {
		if w.speaker == "" {
			silent++
			continue
		}
		if (w.sent - original[i].sent).Abs() > 100*time.Millisecond {
			t.Fatalf("packet %d is %+v, but the original has %+v", i, w, original[i])
		}
		if len(turns) == 0 || turns[len(turns)-1] != w.speaker {
			turns = append(turns, w.speaker)
		}
	}
	if silent > len(mixed)/100 {
		t.Errorf("%d of %d packets are silence, which is more than drift needs", silent, len(mixed))
	}
	return strings.Join(turns, " ")
}

func TestOriginalPlaysWithoutInterpreter(t *testing.T) {
	rec := record(t, func(r *room, running *sync.WaitGroup) {
		running.Go(func() { r.floor.send(20, frameDuration) })
		time.Sleep(7130 * time.Millisecond)
		r.booth.send(4, frameDuration)
		time.Sleep(12 * time.Second)
		r.booth.send(3, frameDuration)
	})
	if got := checkSync(t, rec); got != "floor booth floor booth floor" {
		t.Errorf("the turns are %q", got)
	}
	all, err := rec.Languages()
	assert.NoError(t, err)
	if got := fmt.Sprint(all); got != "[{lang6672 Cabine [{6s 16s} {26s 34s}]}]" {
		t.Errorf("the languages are %s", got)
	}
	if qualities := rec.Qualities(); len(qualities) > 0 {
		t.Errorf("a language counts as a quality: %+v", qualities)
	}

	segment := func(n uint64) recording.Position { return recording.Position{Epoch: media.Epoch{N: 1}, Number: n} }
	trimmed, err := rec.Section(recording.Section{From: segment(5), To: segment(15)})
	assert.NoError(t, err)
	if got := checkSync(t, trimmed); got != "booth floor booth" {
		t.Errorf("after a trim, the turns are %q", got)
	}
	uninterpreted, err := rec.Section(recording.Section{From: segment(9), To: segment(12)})
	assert.NoError(t, err)
	all, err = uninterpreted.Languages()
	assert.NoError(t, err)
	if len(all) > 0 {
		t.Errorf("a part without an interpreter has %+v", all)
	}
}

// The clocks differ by 0.5%, which is 0.6 s in this test.
func TestDriftingInterpreterStaysInSync(t *testing.T) {
	for _, interval := range []time.Duration{frameDuration * 995 / 1000, frameDuration * 1005 / 1000} {
		rec := record(t, func(r *room, running *sync.WaitGroup) {
			running.Go(func() { r.booth.send(62, interval) })
			time.Sleep(time.Second)
			r.floor.send(60, frameDuration)
		})
		if got := checkSync(t, rec); got != "booth" {
			t.Errorf("with a packet every %v, the turns are %q", interval, got)
		}
	}
}

func TestBreakAndUnrecordedTalkAreLeftOut(t *testing.T) {
	rec := record(t, func(r *room, running *sync.WaitGroup) {
		running.Go(func() { r.booth.send(25, frameDuration) })
		time.Sleep(time.Second)
		r.floor.send(3, frameDuration)
		time.Sleep(9 * time.Second)
		r.floor.send(3, frameDuration)
		r.floor.isUnrecorded.Store(true)
		r.floor.send(3, frameDuration)
		r.floor.isUnrecorded.Store(false)
		r.floor.send(8, frameDuration)
	})
	if got := checkSync(t, rec); got != "booth floor booth" {
		t.Errorf("the turns are %q", got)
	}
	expectNoneBetween(t, rec, 7100*time.Millisecond, 15900*time.Millisecond)
	expectNoneBetween(t, rec, 22100*time.Millisecond, 37900*time.Millisecond)
}

// An interpreter's stream is flagged too, but its segments begin at other times than the room's.
func TestInterpreterIsKeptUntilUnrecordedTalk(t *testing.T) {
	rec := record(t, func(r *room, running *sync.WaitGroup) {
		running.Go(func() {
			r.booth.send(3, frameDuration)
			r.booth.isUnrecorded.Store(true)
			r.booth.send(4, frameDuration)
		})
		time.Sleep(time.Second)
		r.floor.send(3, frameDuration)
		// The interpreter is withheld from the last poll before the press, so the press is well inside a segment.
		time.AfterFunc(2*pollInterval+frameDuration, func() { r.floor.isUnrecorded.Store(true) })
		r.floor.send(3, frameDuration)
	})
	if got := checkSync(t, rec); got != "booth" {
		t.Errorf("the turns are %q", got)
	}
	expectNoneBetween(t, rec, 7100*time.Millisecond, time.Minute)
}

// An unrecorded talk's media ends at 13 s. The interpreter may trail the talk by 10 s.
func TestTrailingInterpreterIsLeftOut(t *testing.T) {
	for _, c := range []struct {
		name     string
		addedAt  time.Duration // when the language's recording is turned on
		overrun  time.Duration // how long the talk continues during a break
		pause    time.Duration // a break after the talk
		from, to time.Duration // the interpreter's first words after the talk lie in this period
	}{
		{name: "the next talk follows", from: 22900 * time.Millisecond, to: 23100 * time.Millisecond},
		{name: "the talk ends in a break", overrun: 12 * time.Second, from: 34900 * time.Millisecond, to: 35100 * time.Millisecond},
		{name: "it is turned on afterwards", addedAt: 14 * time.Second, from: 22900 * time.Millisecond, to: 23500 * time.Millisecond},
		{name: "a break follows", pause: 12 * time.Second, from: 24900 * time.Millisecond, to: 25100 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			rec := record(t, func(r *room, running *sync.WaitGroup) {
				r.isRecorded.Store(false)
				time.AfterFunc(c.addedAt, func() { r.isRecorded.Store(true) })
				running.Go(func() { r.booth.send(22, frameDuration) })
				time.Sleep(time.Second)
				r.floor.send(3, frameDuration)
				r.floor.isUnrecorded.Store(true)
				r.floor.send(3, frameDuration)
				time.Sleep(c.overrun)
				r.floor.isUnrecorded.Store(false)
				time.Sleep(c.pause)
				r.floor.send(8, frameDuration)
			})
			language, err := rec.LanguageMP4(french)
			words := wordsIn(contentOf(t, language, err))
			i := slices.IndexFunc(words, func(w word) bool { return w.speaker == "booth" && w.sent > 7100*time.Millisecond })
			if i < 0 {
				t.Fatal("the interpreter is not recorded again")
			}
			if sent := words[i].sent; sent < c.from || sent > c.to {
				t.Errorf("the interpreter is recorded again from %v, want %v to %v", sent, c.from, c.to)
			}
		})
	}
}

// The interpreter's last words are held up in the network when the recording ends, at 7 s.
func TestEndWaitsForLateInterpreter(t *testing.T) {
	rec := record(t, func(r *room, _ *sync.WaitGroup) {
		r.booth.outageStart, r.booth.outageEnd = 6500*time.Millisecond, 7700*time.Millisecond
		r.afterEnd.Go(func() { r.booth.send(4, frameDuration) })
		time.Sleep(time.Second)
		r.floor.send(3, frameDuration)
	})
	if got := checkSync(t, rec); got != "booth" {
		t.Errorf("the turns are %q", got)
	}
}

// expectNoneBetween searches the files for what the interpreter said in a period.
func expectNoneBetween(t *testing.T, rec *recording.Recording, from, to time.Duration) {
	t.Helper()
	for _, run := range rec.Runs(french) {
		data, err := os.ReadFile(filepath.Join(rec.Dir(), run.Name+".mp4"))
		assert.NoError(t, err)
		for _, w := range wordsIn(data) {
			if w.speaker == "booth" && w.sent > from && w.sent < to {
				t.Fatalf("%s has %+v", run.Name, w)
			}
		}
	}
}

// A hole of over 327 s needs longer packets of silence.
func TestRecordingTurnedOnAndOff(t *testing.T) {
	const on, off, onAgain = 341 * time.Second, 351 * time.Second, 361 * time.Second
	rec := record(t, func(r *room, running *sync.WaitGroup) {
		r.isRecorded.Store(false)
		running.Go(func() { r.floor.send(185, frameDuration) })
		running.Go(func() { r.booth.send(186, frameDuration) })
		for _, at := range []time.Duration{on, off, onAgain} {
			time.Sleep(at - time.Since(r.floor.began))
			r.isRecorded.Store(!r.isRecorded.Load())
		}
	})
	expectNoneBetween(t, rec, 0, on-100*time.Millisecond)
	expectNoneBetween(t, rec, off+planInterval, onAgain-100*time.Millisecond)

	main, err := rec.ProgressiveMP4(media.Main)
	assert.NoError(t, err)
	withLanguages, err := rec.WithLanguages(main)
	file := filepath.Join(t.TempDir(), "download.mp4")
	assert.NoError(t, os.WriteFile(file, contentOf(t, withLanguages, err), 0o600))
	entries := "stream=codec_name:stream_tags=language:stream_disposition=default"
	tracks, err := testenv.Command(t, "ffprobe", "-v", "warning", "-show_entries", entries, "-of", "csv=p=0", file).CombinedOutput()
	assert.NoError(t, err)
	if got := strings.Fields(string(tracks)); strings.Join(got, " ") != "opus,1,und opus,0,fra" {
		t.Errorf("the tracks are %q", got)
	}
	// Played back to back, the packets must last as long as the original.
	pcm, err := testenv.Command(t, "ffmpeg", "-v", "error", "-i", file, "-map", "0:a:1", "-ac", "1", "-f", "u8", "-").Output()
	assert.NoError(t, err)
	if got := media.TicksToDuration(int64(len(pcm)), opusRate); (got - 370*time.Second).Abs() > 100*time.Millisecond {
		t.Errorf("the language lasts %v, want 370 s", got)
	}
}
