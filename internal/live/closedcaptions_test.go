package live

import "testing"

type namedCodec string

func (c namedCodec) Name() string { return string(c) }

// ccMessages is an unrelated SEI message that needs emulation prevention, and cc_data with a pair in
// each field and padding.
const ccMessages = "\x05\x03\x00\x00\x03\x01" + "\x04\x14\xb5\x00\x31GA94\x03\x43\xff\xfcHi\xfdno\xfc\x80\x80\xff\x80"

func ccSample(header string) []byte {
	return append([]byte{0, 0, 0, byte(len(header + ccMessages))}, header+ccMessages...)
}

func TestCaptionPairs(t *testing.T) {
	for _, tt := range []struct{ codec, header, want string }{
		{"H.264", "\x06", "Hi"}, {"H.265", "\x4e\x01", "Hi"}, {"H.265", "\x50\x01", "Hi"}, {"H.264", "\x41", ""}, {"AV1", "\x06", ""},
	} {
		if got, found := captionPairs(namedCodec(tt.codec), ccSample(tt.header)); string(got) != tt.want || found != (tt.want != "") {
			t.Errorf("%+v: got %q, %v", tt, got, found)
		}
	}
}

func FuzzCaptionPairs(f *testing.F) {
	f.Add(ccSample("\x06"))
	f.Fuzz(func(t *testing.T, sample []byte) {
		if pairs, _ := captionPairs(namedCodec("H.264"), sample); len(pairs)%2 != 0 || len(pairs) > len(sample) {
			t.Errorf("got %q", pairs)
		}
	})
}
