package recording

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// backToBack returns a download's tracks without the inserted silence. It fails unless the audio is
// contiguous and reaches the end, and every frame has its true length.
func backToBack(t *testing.T, rec *Recording) (*MP4, []byte, map[uint32][]sample) {
	t.Helper()
	m, err := rec.MP4(media.Main)
	assert.NoError(t, err)
	b := readDownload(t, m)
	file, got := samples(t, b)
	checkSidx(t, b, file, m)
	const audio = 2
	if n := len(file.Init.Moov.Traks[audio-1].Mdia.Minf.Stbl.Stsd.Children); n != 1 {
		t.Errorf("the audio has %d sample entries", n)
	}
	end := got[audio][0].dts
	for n, s := range got[audio] {
		if s.dts != end || s.duration != 1024 {
			t.Fatalf("audio frame %d starts at %d and lasts %d; the previous one ended at %d", n, s.dts, s.duration, end)
		}
		end += s.duration
	}
	if rest := m.Duration() - media.TicksToDuration(end, 48000); rest.Abs() > 100*time.Millisecond {
		t.Errorf("the audio ends %v before the download", rest)
	}
	got[audio] = slices.DeleteFunc(got[audio], isSilence)
	return m, b, got
}

// TestManyJoins has runs whose audio starts early, starts late, ends late or is missing.
func TestManyJoins(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var specs []runSpec
	for i := range uint64(60) {
		spec := runSpec{epoch: i + 1, avcC: avcC180, first: 2*i + 1, segments: 2, start: time.Second}
		if i%7 != 0 {
			spec.aac = aac48
			spec.audioAhead = time.Duration(random.IntN(3000)-300) * time.Millisecond
			spec.audioLonger = random.IntN(3)
		}
		specs = append(specs, spec)
	}
	rec, all := record(t, specs...)
	m, b, got := backToBack(t, rec)
	file, _ := samples(t, b)
	checkSync(t, file, got, all)
	if d := m.Duration() - rec.Duration(media.Main); d != 0 {
		t.Errorf("the joins moved the video by %v", d)
	}
}

// TestJoinAfterTrim cuts runs whose audio was already read for the whole recording.
func TestJoinAfterTrim(t *testing.T) {
	rec, _ := record(t,
		runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 3},
		runSpec{epoch: 2, avcC: avcC180, aac: aac48, first: 4, segments: 3, audioAhead: 200 * time.Millisecond},
	)
	backToBack(t, rec)
	view, err := rec.Section(Section{From: Position{media.Epoch{N: 1}, 2}, To: Position{media.Epoch{N: 2}, 6}})
	assert.NoError(t, err)
	backToBack(t, view)
}

func TestFallbackWithOtherSampleRate(t *testing.T) {
	source := runSpec{epoch: 2, avcC: avcC180, aac: aac48, first: 3, segments: 2}
	rec, _ := record(t, source)
	_, _, alone := backToBack(t, rec)
	rec, _ = record(t,
		runSpec{epoch: 1, avcC: avcC180, aac: aac44, first: 1, segments: 2, fallback: true},
		source,
		runSpec{epoch: 3, avcC: avcC180, aac: aac44, first: 5, segments: 2, fallback: true},
	)
	_, _, got := backToBack(t, rec)
	if len(got[1]) != 3*len(alone[1]) || len(got[2]) != len(alone[2]) {
		t.Errorf("got %d video and %d audio frames, want all %d and the source's %d", len(got[1]), len(got[2]), 3*len(alone[1]), len(alone[2]))
	}
}
