package rtsp

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/pion/rtcp"
	pion "github.com/pion/rtp"
)

const (
	testFrame   = "$\x00\x00\x0d\x80\x60\x00\x01\x00\x00\x00\x02\x00\x00\x00\x03x"
	otherFrame  = "$\x04\x00\x02RT"
	testMessage = "RTSP/1.0 200 OK\r\ncontent-length: 17\r\n\r\n" + testFrame // a body is not a frame
)

func TestReader(t *testing.T) {
	r := NewReader(iotest.OneByteReader(strings.NewReader(testFrame + "junk" + testMessage + otherFrame + "RTSP/1.0 200\nA: b\n\n" + testFrame)))
	var payloads []byte
	r.Divert(0, func(p *pion.Packet) { payloads = append(payloads, p.Payload...) }, nil)
	got, err := io.ReadAll(r)
	if want := testMessage + otherFrame + "RTSP/1.0 200 -\r\nA: b\r\n\r\n"; string(got) != want || string(payloads) != "xx" || err != nil {
		t.Errorf("got %q, payloads %q and error %v; want %q", got, payloads, err, want)
	}
}

func FuzzReader(f *testing.F) {
	f.Add([]byte(testFrame + testMessage + otherFrame + "$\x01\x00\x02\x80\xc8"))
	f.Fuzz(func(t *testing.T, data []byte) {
		r := NewReader(bytes.NewReader(data))
		r.Heartbeat = true
		r.Divert(0, func(*pion.Packet) {}, func(rtcp.Packet) {})
		if n, _ := io.Copy(io.Discard, r); n > 2*int64(len(data)) {
			t.Errorf("%d bytes became %d", len(data), n)
		}
	})
}
