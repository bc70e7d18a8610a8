package mpegaudio

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"shoal/internal/testkit/testenv"
)

func TestAmplify(t *testing.T) {
	ffmpeg := func(input []byte, args string) []byte {
		cmd := testenv.Command(t, "ffmpeg", strings.Fields("-v error "+args+" -")...)
		var log bytes.Buffer
		cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &log
		out, err := cmd.Output()
		if err != nil || log.Len() > 0 {
			t.Fatal(err, log.String())
		}
		return out
	}
	level := func(mp3 []byte) float64 {
		pcm, sum := ffmpeg(mp3, "-err_detect crccheck -f mp3 -i - -f s16le"), 0.0
		for i := 0; i < len(pcm); i += 2 {
			sum += math.Pow(float64(int16(binary.LittleEndian.Uint16(pcm[i:]))), 2)
		}
		return 10 * math.Log10(sum)
	}
	for channels, db := range map[string]float64{"1": 6, "2": -9} {
		var before, after []byte
		for r := NewReader(bytes.NewReader(ffmpeg(nil, "-f lavfi -i sine=r=44100:d=0.5 -ac "+channels+" -f mp3"))); ; {
			_, frame, err := r.Next()
			if err != nil {
				break
			}
			before = append(before, frame...)
			Amplify(frame, db)
			after = append(after, frame...)
		}
		if got := level(after) - level(before); math.Abs(got-db) > 0.1 {
			t.Errorf("%s channels: the level changed by %.2f dB, want %v", channels, got, db)
		}
	}

	// ffmpeg writes no checksums, but verifies them.
	protected := append([]byte{0xff, 0xfa, 0x94, 0}, make([]byte, 380)...)
	Amplify(protected, 3)
	level(bytes.Repeat(protected, 5))
}

func FuzzAmplify(f *testing.F) {
	f.Add(append([]byte{0xff, 0xfa, 0x14, 0}, make([]byte, 92)...), 6.0)
	f.Fuzz(func(t *testing.T, frame []byte, db float64) {
		before, _ := ParseHeader(frame)
		Amplify(frame, db)
		if math.IsNaN(PeakLowerBound(frame)) {
			t.Error("the peak is not a number")
		}
		if after, _ := ParseHeader(frame); after != before {
			t.Errorf("the header changed from %+v to %+v", before, after)
		}
	})
}
