package codec

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"
	"testing"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func fromHex(s string) []byte {
	b, err := hex.DecodeString(s)
	if err != nil {
		panic(err)
	}
	return b
}

// Written by x265 and SVT-AV1 for 160x90 at 25 fps.
var (
	testVPS = fromHex("40010c01ffff01600000030090000003000003001e959409")
	testSPS = fromHex("42010101600000030090000003000003001ea0142061f26595952930bc05a02000000300200000030321")
	testPPS = fromHex("4401c073c189")

	testSequenceHeader = fromHex("0a0b020000051da7ec895f2008") // with an initial display delay
)

func testCodecs(t testing.TB) map[string]media.Codec {
	all := map[string]media.Codec{}
	for name, entry := range map[string]codecs.Codec{
		"hvc1.1.6.L30.90": &codecs.H265{VPS: testVPS, SPS: testSPS, PPS: testPPS},
		"av01.0.00M.08":   &codecs.AV1{SequenceHeader: testSequenceHeader},
		"opus":            &codecs.Opus{ChannelCount: 2},
		"mp4a.40.34":      &codecs.MPEG1Audio{SampleRate: 22050, ChannelCount: 1},
	} {
		c, err := FromSampleEntry(entry)
		assert.NoError(t, err)
		all[name] = c
	}
	return all
}

func TestFormatsParseTheirOwnConfig(t *testing.T) {
	for name, c := range testCodecs(t) {
		format, _ := Lookup(c.Name())
		again, err := format.Parse(c.Config())
		if err != nil || again.RFC6381() != name || again.Kind() != format.Kind || !bytes.Equal(again.Config(), c.Config()) {
			t.Errorf("%s: got %v, %v", name, again, err)
		}
		if v, ok := c.(interface{ DisplayWidth() int }); ok && v.DisplayWidth() != 160 {
			t.Errorf("%s is %d pixels wide", name, v.DisplayWidth())
		}
	}
	if c, err := FromSampleEntry(&codecs.VP9{}); c != nil || !errors.Is(err, ErrUnsupported) {
		t.Errorf("VP9: got %v, %v", c, err)
	}
}

func TestH265Access(t *testing.T) {
	idr, cra, trail, delimiter := fromHex("2801af"), fromHex("2a01af"), fromHex("0001d0"), fromHex("460110")
	annexB := func(nals ...[]byte) []byte { return bytes.Join(append([][]byte{nil}, nals...), startCode) }
	c, err := H265FromAccessUnit(annexB(delimiter, testVPS, testSPS, testPPS, idr))
	assert.NoError(t, err)
	replacedPPS, secondPPS := append(slices.Clone(testPPS), 0x80), fromHex("440150")
	var framer H265Framer
	for _, tt := range []struct {
		name          string
		nals          [][]byte
		key, recovery bool
		pps           [][]byte // if they change
	}{
		{"repeated sets", [][]byte{delimiter, testVPS, testSPS, testPPS, idr}, true, false, nil},
		{"open GOP", [][]byte{cra}, false, true, nil},
		{"header starts with a zero", [][]byte{trail}, false, false, nil},
		{"replaced PPS", [][]byte{replacedPPS, idr}, true, false, [][]byte{replacedPPS}},
		{"second PPS", [][]byte{secondPPS, idr}, true, false, [][]byte{testPPS, secondPPS}},
	} {
		a, err := c.Access(framer.Reframe(annexB(tt.nals...)))
		if err != nil || a.Key != tt.key || a.Recovery != tt.recovery || !bytes.Equal(a.Payload, appendNAL(nil, tt.nals[len(tt.nals)-1])) {
			t.Errorf("%s: got %+v, %v", tt.name, a, err)
		}
		var pps [][]byte
		if a.Next != nil {
			pps = a.Next.(*H265).ParameterSets()[2:]
		}
		if !slices.EqualFunc(pps, tt.pps, bytes.Equal) {
			t.Errorf("%s: PPS %x, want %x", tt.name, pps, tt.pps)
		}
	}
	if _, err := c.Access(fromHex("000000092801")); !errors.Is(err, ErrH265Unit) {
		t.Errorf("truncated unit: %v", err)
	}
}

func TestAV1Access(t *testing.T) {
	c, header := testCodecs(t)["av01.0.00M.08"], hex.EncodeToString(testSequenceHeader)
	for _, tt := range []struct {
		name, in, want string
		key            bool
	}{
		{"keyframe", "1200" + header + "320210aa", header + "320210aa", true},
		{"keyframe without a sequence header", "320210aa", header + "320210aa", true},
		{"sequence header before another frame", header + "320230aa", "320230aa", false},
		{"extension, padding and no size", "7a0100" + "342030aa", "36200230aa", false},
		{"no frame", "1200", "", false},
	} {
		a, err := c.Access(fromHex(tt.in))
		if err != nil || a.Key != tt.key || a.Next != nil || hex.EncodeToString(a.Payload) != tt.want {
			t.Errorf("%s: got %+v, %v", tt.name, a, err)
		}
	}
	if _, err := c.Access(fromHex("320510")); !errors.Is(err, ErrAV1Unit) {
		t.Errorf("truncated unit: %v", err)
	}
}

func TestMP3FrameSize(t *testing.T) {
	for header, want := range map[string]int{
		"fffb9064": 417, "fffb9264": 418, // MPEG-1, 128 kbit/s at 44.1 kHz
		"fff38064": 208, // MPEG-2, 64 kbit/s at 22.05 kHz
		"ffe318c4": 72,  // MPEG-2.5, 8 kbit/s at 8 kHz
		"fffd9064": 0,   // layer 2
		"fffb0064": 0,   // free format
		"49443304": 0,   // ID3
	} {
		if got, err := MP3FrameSize(fromHex(header)); got != want || errors.Is(err, ErrMP3) != (want == 0) {
			t.Errorf("%s: got %d, %v; want %d", header, got, err, want)
		}
	}
}

// FuzzFormats checks that a configuration that parses survives the trip to another node.
func FuzzFormats(f *testing.F) {
	for _, c := range testCodecs(f) {
		f.Add(c.Name(), c.Config(), slices.Concat(c.Silence(), appendNAL(nil, testSPS)))
		f.Add(c.Name(), c.Config(), testSequenceHeader)
	}
	f.Fuzz(func(t *testing.T, name string, config, unit []byte) {
		format, ok := Lookup(name)
		if !ok {
			return
		}
		c, err := format.Parse(config)
		if err != nil {
			return
		}
		if again, err := format.Parse(c.Config()); err != nil || again.RFC6381() != c.RFC6381() {
			t.Fatalf("%s: got %v, %v", c.RFC6381(), again, err)
		}
		_, _ = c.Access(unit)
	})
}
