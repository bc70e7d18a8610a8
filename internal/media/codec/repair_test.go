package codec

import (
	"bytes"
	"testing"
)

func TestReframeResolvesAmbiguityFromEarlierFrames(t *testing.T) {
	// Both a NAL unit of 0x141 bytes and a start code followed by a slice.
	ambiguous := append([]byte{0, 0, 1}, bytes.Repeat([]byte{0x41}, 0x142)...)
	for first, want := range map[string][]byte{
		"\x00\x00\x00\x02\x65\x88": ambiguous,
		"\x00\x00\x01\x65\x88":     appendNAL(nil, ambiguous[3:]),
	} {
		var f H264Framer
		f.Reframe([]byte(first))
		if got := f.Reframe(ambiguous); !bytes.Equal(got, want) {
			t.Errorf("after %x: got %x, want %x", first, got[:5], want[:5])
		}
	}
}

func FuzzH264Repair(f *testing.F) {
	f.Add([]byte("\x00\x00\x01\x67\x42\xc0\x0b\xda\x0a\x37\xe4\x40\x00\x00\x01\x68\xce\x3c\x80\x00\x00\x01\x65\x88\x84"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var framer H264Framer
		out := framer.Reframe(data)
		if valid, _ := checkLengths(out); !valid && !bytes.Equal(out, data) {
			t.Fatalf("reframed to invalid lengths: %x", out)
		}
		c := framer.Parameters(out)
		if c == nil {
			return
		}
		if w := c.DisplayWidth(); w < 1 || w >= 1<<16 {
			t.Fatalf("display width %d", w)
		}
		var r H264Repeater
		r.Observe(c, out)
		if valid, nested := checkLengths(r.Frame()); !valid || nested {
			t.Fatalf("invalid repeat frame %x", r.Frame())
		}
	})
}

func FuzzADTS(f *testing.F) {
	f.Add([]byte{0xff, 0xf1, 0x4c, 0x40, 0x01, 0x1f, 0xfc, 0xde})
	f.Fuzz(func(t *testing.T, data []byte) {
		if c, err := ADTSParameters(data, nil); err == nil {
			if again, _ := ADTSParameters(data, c); again != c {
				t.Fatal("the same header changed the parameters")
			}
		}
		if frame, rest, err := CutADTS(data); err == nil && (len(frame) == 0 || len(frame)+len(rest) > len(data)-adtsHeaderSize) {
			t.Fatalf("cut %d bytes into %d and %d", len(data), len(frame), len(rest))
		}
	})
}
