package nodes

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

const (
	liveA = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	liveB = "e2a9d7c4-5b1e-4f6e-8a33-9f00c1d2b333"
)

// fullState returns a state with every field set.
func fullState() SoftState {
	return SoftState{
		Load: 1.25, Cores: 4, Temperature: 61.4, Memory: Space{3 << 30, 8 << 30}, Disk: Space{9 << 40, 12 << 40}, DiskLow: true,
		Started: time.Unix(1_790_000_000, 0).UTC(), Version: "1.2.3", RTMPPort: 1935, HTTPPort: 80, HTTPSPort: 443, Viewers: 70_000,
		Held:          []HeldStream{{Live: liveA, Owned: true, Viewers: 12}, {Live: liveB, Followed: true, From: otherID, Delivery: Delivery{3, 40, 72_000_000, 5, 6, 7, 8, 4}}},
		RemoteViewers: []RemoteViewerCount{{Video: liveB, Viewers: 40, Until: time.Unix(1_790_000_100, 0).UTC()}, {Video: liveA, Viewers: 3}},

		Traffic:      &Traffic{Ingest: 2e6, Sent: 5e9, Feeds: []Feed{{From: otherID, BitRate: 3e6}}},
		Connectivity: &Connectivity{20e6, 3e6, []Neighbor{{otherID[:keyLength], 40 * time.Millisecond, true}, {Key: thirdID[:keyLength]}}},
	}
}

// equalState compares two states, treating NaNs as equal.
func equalState(a, b SoftState) bool {
	if math.IsNaN(a.Temperature) && math.IsNaN(b.Temperature) {
		a.Temperature, b.Temperature = 0, 0
	}
	return reflect.DeepEqual(a, b)
}

func TestSoftStateRoundTrip(t *testing.T) {
	cold := fullState()
	cold.Temperature = -12.5
	for name, tc := range map[string]struct{ in, want SoftState }{
		"everything": {fullState(), fullState()},
		"nothing":    {SoftState{Temperature: math.NaN()}, SoftState{Temperature: math.NaN()}},
		"frost":      {cold, cold},
		"rounded": {
			SoftState{Load: 0.123456, Temperature: 40.04, Memory: Space{5<<20 + 77, 9<<20 + 5}},
			SoftState{Load: 0.12, Temperature: 40, Memory: Space{5 << 20, 9 << 20}},
		},
		"out of range": {
			SoftState{Load: math.Inf(1), Cores: 1 << 20, Temperature: 5000, Memory: Space{-1, math.MaxInt64}, Viewers: math.MaxInt32},
			SoftState{Load: 100, Cores: maxCores, Temperature: 727, Memory: Space{0, maxMiB * mib}, Viewers: maxViewers},
		},
		"NaN":                {SoftState{Load: math.NaN(), Cores: -3, Temperature: -400, Viewers: -1}, SoftState{Temperature: -273}},
		"very long name":     {SoftState{Temperature: 1, Version: strings.Repeat("é", 100)}, SoftState{Temperature: 1, Version: strings.Repeat("é", 32)}},
		"invalid stream IDs": {SoftState{Temperature: 1, Held: []HeldStream{{Live: "x"}, {Live: strings.ToUpper(liveA)}}}, SoftState{Temperature: 1}},
		"sorted by stream":   {SoftState{Temperature: 1, Held: []HeldStream{{Live: liveB}, {Live: liveA}}}, SoftState{Temperature: 1, Held: []HeldStream{{Live: liveA}, {Live: liveB}}}},
	} {
		b := tc.in.Append(nil)
		got, err := ParseSoftState(b)
		if err != nil || !equalState(got, tc.want) {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, tc.want)
		}
	}
}

// TestManyStreams checks that the encoding is bounded and keeps the most important entries.
func TestManyStreams(t *testing.T) {
	s := fullState()
	s.Held, s.RemoteViewers = nil, nil
	for i := range 2 * MaxHeldStreams {
		s.Held = append(s.Held, HeldStream{Live: fmt.Sprintf("%08x-0000-4000-8000-000000000000", i), Owned: i == 17, Followed: i != 17, Viewers: i * 1_000_000})
		s.RemoteViewers = append(s.RemoteViewers, RemoteViewerCount{Video: s.Held[i].Live, Viewers: i * 1_000_000, Until: time.Unix(1<<36, 0)})
		if i != 17 {
			s.Held[i].From = fmt.Sprintf("0b8e52f0-0000-4000-8000-%012x", i%(maxSources+4))
		}
	}
	b := s.Append([]byte("before"))
	b = b[len("before"):]
	if len(b) > MaxSoftStateSize {
		t.Fatalf("%d bytes", len(b))
	}
	got, err := ParseSoftState(b)
	if err != nil || len(got.Held) != MaxHeldStreams {
		t.Fatalf("%d streams, %v", len(got.Held), err)
	}
	if got.Held[0].Live != s.Held[17].Live || !got.Held[0].Owned || got.Held[1].Live != s.Held[MaxHeldStreams+1].Live || got.Viewers != s.Viewers {
		t.Errorf("%+v, %+v", got.Held[0], got.Held[1])
	}
	if n := len(got.RemoteViewers); n == 0 || got.RemoteViewers[0].Video != s.RemoteViewers[2*MaxHeldStreams-1].Video {
		t.Errorf("%d videos with remote viewers", n)
	}
	sources := map[string]bool{}
	for i, h := range got.Held {
		if h.From != "" && h.From != s.Held[MaxHeldStreams+i].From {
			t.Errorf("%+v; want it from %s", h, s.Held[MaxHeldStreams+i].From)
		}
		sources[h.From] = true
	}
	if len(sources) != maxSources+1 { // plus one for omitted sources
		t.Errorf("%d sources were encoded", len(sources))
	}
	if s.Held[0].Live[:8] != "00000000" {
		t.Error("the caller's list was changed")
	}
}

func TestInvalidSoftState(t *testing.T) {
	good := fullState()
	b := good.Append(nil)
	for name, bad := range map[string][]byte{
		"nothing":                  {},
		"another version":          append([]byte{2}, b[1:]...),
		"cut off":                  b[:len(b)-1],
		"too long":                 append(b, make([]byte, MaxSoftStateSize)...),
		"a field too long":         {1, fieldLoad, 2, 1},
		"unterminated load":        {1, fieldLoad, 5, 0xff, 0xff, 0xff, 0xff, 0xff},
		"load out of range":        {1, fieldLoad, 3, 0xff, 0xff, 0x7f},
		"truncated stream":         {1, fieldHeld, 3, 1, 2, 3},
		"sources without a stream": {1, fieldSources, 19, 1, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 0, 0},
		"truncated source":         {1, fieldSources, 3, 1, 0, 1},
		"too many sources":         {1, fieldSources, 1, maxSources + 1},
		"truncated remote viewers": {1, fieldRemoteViewers, 3, 1, 2, 3},
		"invalid port":             {1, fieldPorts, 5, 0xff, 0xff, 0x7f, 0, 0},
	} {
		if _, err := ParseSoftState(bad); !errors.Is(err, ErrInvalidSoftState) {
			t.Errorf("%s: %v", name, err)
		}
	}
	// A later version may add fields.
	more := append(b, 99, 2, 'h', 'i')
	more = append(more, fieldCores, 2, 8, 77)
	if got, err := ParseSoftState(more); err != nil || got.Cores != 8 {
		t.Errorf("from a later version: %+v, %v", got, err)
	}
	// Displayed text has no control characters.
	if got, err := ParseSoftState([]byte("\x01\x08\x08a\x00b\x1b\xff\xc3\xa9c")); err != nil || got.Version != "abéc" {
		t.Errorf("%q, %v", got.Version, err)
	}
}

func FuzzSoft(f *testing.F) {
	for _, s := range []SoftState{fullState(), {}, {Temperature: math.NaN()}} {
		f.Add(s.Append(nil))
	}
	f.Add([]byte{1, 99, 0, fieldHeld, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := ParseSoftState(b)
		if err != nil {
			return
		}
		if len(s.Held) > MaxHeldStreams || len(s.Version) > maxVersionBytes || s.Viewers < 0 || s.Memory.Free < 0 || s.Disk.Total < 0 || !(s.Load >= 0) {
			t.Errorf("%+v", s)
		}
		again := s.Append(nil)
		if len(again) > MaxSoftStateSize {
			t.Errorf("%d bytes", len(again))
		}
		got, err := ParseSoftState(again)
		if err != nil || len(got.Held) != len(s.Held) || len(got.RemoteViewers) > len(s.RemoteViewers) || got.Viewers != s.Viewers || math.Abs(got.Load-s.Load) > 0.005 || got.Version != s.Version {
			t.Errorf("%+v came back as %+v, %v", s, got, err)
		}
	})
}

func BenchmarkSoft(b *testing.B) {
	s := fullState()
	b.ReportAllocs()
	for b.Loop() {
		_, err := ParseSoftState(s.Append(nil))
		assert.NoError(b, err)
	}
}
