package recordings

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/segmenter/cmaf"
)

// Language is a recorded language of a Day. Its interpreter beeps in about half of the seconds, in
// a pattern that never repeats, so that a test can detect a shift even by whole seconds.
type Language struct {
	Code string
	Tag  string // ISO 639-2, as in an MP4 track

	// rota has a character for each quarter of a talk, and repeats. A "-" means that nobody interprets.
	rota string
}

// Languages are those of every Day. A cut is the boundary between two talks. French has no
// interpreter at the start, and on one side of some cuts. German has none on both sides of some
// cuts, and for the whole second talk.
var Languages = []Language{
	{Code: "de", Tag: "deu", rota: "+++------+++++"},
	{Code: "fr", Tag: "fra", rota: "-++++"},
}

// A sound is what a language has in one second.
type sound int

const (
	pause sound = iota
	interpreterBeep
	originalBeep
)

// beepStarts has the time within a second at which each beep begins.
var beepStarts = map[sound]time.Duration{interpreterBeep: 100 * time.Millisecond, originalBeep: 520 * time.Millisecond}

const (
	opusRate         = 48000
	packetsPerSecond = 50
	packetBytes      = 64_000 / 8 / packetsPerSecond
)

// IsInterpreted reports whether a language has an interpreter in a second of the day.
func (d Day) IsInterpreted(l Language, second int) bool {
	quarter := max(second, 0) * 4 * d.Talks / int(d.Length/time.Second)
	return l.rota[quarter%len(l.rota)] == '+'
}

func (d Day) soundAt(l Language, second int) sound {
	if !d.IsInterpreted(l, second) {
		return originalBeep
	}
	if sha256.Sum256(fmt.Append(nil, l.Code, second))[0]%2 == 0 {
		return interpreterBeep
	}
	return pause
}

// Beeps returns the beeps that a language has in the seconds [from, to), as times since from. They
// are the original's where nobody interprets.
func (d Day) Beeps(l Language, from, to int) (all []time.Duration) {
	for second := from; second < to; second++ {
		if s := d.soundAt(l, second); s != pause {
			all = append(all, time.Duration(second-from)*time.Second+beepStarts[s])
		}
	}
	return all
}

// encodeSounds returns Opus packets with a second of each sound, in the order of their values.
func encodeSounds(tb testing.TB) [][]byte {
	// The tone is muted except for two beeps of 0.2 s. They are in the second and third seconds, at
	// the times in beepStarts.
	const args = "-f lavfi -i sine=1000:r=48000:d=3:samples_per_frame=240," +
		"volume=4*'(between(t,1.099,1.299)+between(t,2.519,2.719))':eval=frame " +
		"-map 0:a -ac 2 -c:a libopus -b:a 64k -vbr off -application lowdelay -f data -"
	return slices.Collect(slices.Chunk(clips.Encode(tb, args), packetBytes))
}

// writeLanguage adds a language to the day's recording, in the form that the mixer gives it. The mixer
// itself works only in real time.
func (d Day) writeLanguage(tb testing.TB, dir string, l Language) {
	rec, err := recording.Open(dir)
	assert.NoError(tb, err)
	main := rec.Runs(media.Main)[0]
	segments, err := rec.Segments(main, 0, rec.Len(main))
	assert.NoError(tb, err)
	opus, err := codec.NewOpus(2)
	assert.NoError(tb, err)
	header, err := cmaf.Init([]media.Track{{ID: 1, Codec: opus, Timescale: opusRate, Channels: 2}})
	assert.NoError(tb, err)

	sounds, dayStart, endSecond := encodeSounds(tb), segments[0].Start, 0
	var w *recording.Writer
	for i, s := range segments {
		// The segment covers the seconds [firstSecond, endSecond) of the day.
		firstSecond := endSecond
		endSecond = int((s.Start + s.Duration - dayStart).Round(time.Second) / time.Second)
		part := &media.Part{Segment: s.Number, Duration: s.Duration, Independent: true}
		var language media.Interpretation
		for second := firstSecond; second < endSecond; second++ {
			packets := sounds[int(d.soundAt(l, second))*packetsPerSecond:][:packetsPerSecond]
			chunk := opusChunk(s.Number, dayStart+time.Duration(second)*time.Second, packets)
			part.Chunks = append(part.Chunks, chunk)
			part.Size += len(chunk.Data)
			language.Interpreted = language.Interpreted || d.IsInterpreted(l, second)
		}
		// A run (a set of files) is either interpreted or not, so a change starts a new run.
		if w != nil && w.Run().Language != language {
			assert.NoError(tb, w.Close())
			w = nil
		}
		if w == nil {
			run := main
			run.Rendition, run.Language, run.Codecs = recording.LanguageID(l.Code), language, opus.RFC6381()
			run.Tracks = []recording.Track{{ID: 1, Kind: "audio", Timescale: opusRate, Channels: 2}}
			// A later run has the same init segment as the first, and is told apart by its Piece.
			if i > 0 {
				run.First, run.Piece, run.Discontinuity = s.Number, uint32(s.Number), false
			}
			w, err = recording.Create(dir, run, header)
			assert.NoError(tb, err)
		}
		w.AddPart(part)
		assert.NoError(tb, w.EndSegment(&media.Segment{
			Number:      s.Number,
			Date:        s.Date,
			Start:       s.Start,
			Duration:    s.Duration,
			Complete:    true,
			Independent: true,
			Size:        part.Size,
			Parts:       []*media.Part{part},
		}))
	}
	assert.NoError(tb, w.Close())
}

// opusChunk returns a chunk with one second of packets.
func opusChunk(segment uint64, start time.Duration, packets [][]byte) *media.Chunk {
	var samples []cmaf.Sample
	for _, packet := range packets {
		samples = append(samples, cmaf.Sample{Duration: opusRate / packetsPerSecond, Sync: true, Payload: packet})
	}
	dts := start.Microseconds() * opusRate / 1e6
	return &media.Chunk{
		Track:       1,
		DTS:         dts,
		Duration:    opusRate,
		Timescale:   opusRate,
		Independent: true,
		Segment:     segment,
		Data:        cmaf.Chunk(nil, uint32(segment), 1, dts, samples),
	}
}
