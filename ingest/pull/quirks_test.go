package pull

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/auth"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/conn"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"shoal/ingest"
	"shoal/ingest/limit"
	"shoal/ingest/normalize"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/testkit/testenv"
)

// A simulated camera sends 12.8 s of video at 15 fps and AAC at 16 kHz.
const (
	frameRate, videoFrames, audioFrames = 15, 192, 200
	audioFrame                          = 64 * time.Millisecond
	videoTrack, audioTrack              = 0, 1

	cameraSDP = "v=0\no=- 1 1 IN IP4 127.0.0.1\ns=x\nc=IN IP4 0.0.0.0\nt=0 0\n" +
		"m=video 0 RTP/AVP 96\na=rtpmap:96 H264/90000\na=recvonly\na=control:track0\n" +
		"m=audio 0 RTP/AVP 97\na=rtpmap:97 MPEG4-GENERIC/16000/1\n" +
		"a=fmtp:97 mode=AAC-hbr;sizelength=13;indexlength=3;indexdeltalength=3;config=1408\na=recvonly\na=control:track1\n"
)

// encodeGOP returns the NAL units of one second of frames, with two slices each.
func encodeGOP(t *testing.T, h265 bool) (frames [][][]byte) {
	args, delimiter := "-c:v libx264 -x264-params aud=1:slices=2 -f h264", byte(0x09)
	if h265 {
		args, delimiter = "-c:v libx265 -x265-params aud=1:slices=2:info=0:log-level=none:pools=1 -f hevc", 0x46
	}
	args = "-v error -f lavfi -i testsrc2=s=128x128:r=15:d=1 -preset ultrafast -tune zerolatency " + args + " -"
	out, err := testenv.Command(t, "ffmpeg", strings.Fields(args)...).Output()
	if err != nil {
		t.Fatalf("ffmpeg %s: %v", args, err)
	}
	frames = [][][]byte{nil}
	for i, unit := range bytes.Split(out, []byte{0, 0, 1})[1:] {
		if last := &frames[len(frames)-1]; unit[0] != delimiter {
			*last = append(*last, bytes.TrimRight(unit, "\x00"))
		} else if i > 0 {
			frames = append(frames, nil)
		}
	}
	return frames
}

// quirk is how a simulated camera deviates from the standards.
type quirk struct {
	h265     bool
	sdp      []string                      // pairs of old and new text
	response []string                      // a pattern and its replacement
	payloads func(units [][]byte) [][]byte // of a video frame; one for each unit by default
	packet   func(track int, at time.Duration, p *rtp.Packet)
	// extra returns a packet to send after p, or nil.
	extra func(p rtp.Packet) *rtp.Packet
	// lateVideo sends video 400 ms late, and sender reports with an unterminated source description.
	lateVideo bool
	// expiringNonce changes the nonce with each request. Media stops 7 s after the last accepted one.
	expiringNonce bool
	backChannel   bool // refuses to set up audio
}

func (q quirk) serve(c net.Conn, gop [][][]byte) {
	out, done := make(chan []byte, 1024), make(chan struct{})
	defer close(done)
	go func() {
		for {
			select {
			case data := <-out:
				_, _ = c.Write(data)
			case <-done:
				return
			}
		}
	}()
	var accepted atomic.Int64
	methods := []auth.VerifyMethod{auth.VerifyMethodDigestMD5}
	for in, nonce := conn.NewConn(c), "0"; ; {
		request, err := in.ReadRequest()
		if err != nil {
			return
		}
		r := &base.Response{StatusCode: base.StatusOK, Header: base.Header{"Session": {"1;timeout=6"}}}
		switch {
		case q.expiringNonce && auth.Verify(request, "admin", "secret", methods, "cam", nonce) != nil:
			r = challenge(auth.GenerateWWWAuthenticate(methods, "cam", nonce)...)
		case request.Method == base.Describe:
			r.Header["Content-Type"] = base.HeaderValue{"application/sdp"}
			r.Body = []byte(strings.NewReplacer(q.sdp...).Replace(cameraSDP))
		case request.Method == base.Setup && q.backChannel && strings.HasSuffix(request.URL.Path, "1"):
			r.StatusCode = base.StatusBadRequest
		case request.Method == base.Setup:
			r.Header["Transport"] = request.Header["Transport"]
		case request.Method == base.Play:
			go q.play(out, done, gop, &accepted)
		}
		if r.StatusCode == base.StatusOK {
			nonce += "0"
			accepted.Store(time.Now().Unix())
		}
		r.Header["CSeq"] = request.Header["CSeq"]
		data, _ := r.Marshal()
		if q.response != nil {
			data = regexp.MustCompile(q.response[0]).ReplaceAll(data, []byte(q.response[1]))
		}
		out <- data
	}
}

func (q quirk) play(out chan<- []byte, done <-chan struct{}, gop [][][]byte, accepted *atomic.Int64) {
	var batch []byte
	var sequence [2]uint16
	write := func(channel int, data []byte) {
		batch = append(append(batch, '$', byte(channel), byte(len(data)>>8), byte(len(data))), data...)
	}
	send := func(track int, at time.Duration, stamp int, marker bool, payload []byte) {
		p := &rtp.Packet{Payload: payload, Header: rtp.Header{
			Version: 2, PayloadType: uint8(96 + track), SequenceNumber: sequence[track], Timestamp: uint32(stamp), Marker: marker, SSRC: 1,
		}}
		if q.packet != nil {
			q.packet(track, at, p)
		}
		packets := []*rtp.Packet{p}
		if q.extra != nil {
			if extra := q.extra(*p); extra != nil {
				packets = append(packets, extra)
			}
		}
		for _, p := range packets {
			data, _ := p.Marshal()
			write(2*track, data)
			sequence[track]++
		}
	}
	delay := 0
	if q.lateVideo {
		delay = 6
		for track := range 2 {
			report, _ := rtcp.SenderReport{NTPTime: 1 << 60}.Marshal()
			write(2*track+1, append(report, "\x81\xca\x00\x03\x00\x00\x00\x01\x01\x06camera"...))
		}
	}
	for tick, audio := 0, 0; tick <= videoFrames+delay && time.Now().Unix() <= accepted.Load()+7; tick++ {
		at := time.Duration(tick) * time.Second / frameRate
		if n := tick - delay; n >= 0 && n < videoFrames {
			payloads := gop[n%frameRate]
			if q.payloads != nil {
				payloads = q.payloads(payloads)
			}
			for i, payload := range payloads {
				send(videoTrack, at, n*90000/frameRate, i == len(payloads)-1, payload)
			}
		}
		for ; audio < audioFrames && time.Duration(audio)*audioFrame <= at && !q.backChannel; audio++ {
			send(audioTrack, at, audio*1024, true, []byte{0, 16, 0, 3 << 3, 0x21, 0, byte(audio)})
		}
		select {
		case <-done:
			return
		case <-time.After(time.Second / frameRate):
			out <- batch
			batch = nil
		}
	}
}

// recording is a session that keeps what a normalizer makes of the packets.
type recording struct {
	*normalize.Normalizer
	runs  []media.Begin
	units map[uint32][]media.Unit
}

func (r *recording) Close(broadcast.DisconnectReason) {}
func (r *recording) Done() <-chan struct{}            { return nil }
func (r *recording) Begin(b media.Begin) error        { r.runs = append(r.runs, b); return nil }
func (r *recording) Unit(u media.Unit) error {
	r.units[u.Track] = append(r.units[u.Track], u)
	return nil
}

// record pulls from a camera until it fails. Call it in a synctest bubble.
func record(t *testing.T, serve func(net.Conn)) (*recording, error) {
	r := &recording{units: map[uint32][]media.Unit{}}
	r.Normalizer = normalize.New(r, normalize.Config{})
	open := func(context.Context, broadcast.Request) (ingest.Session, error) { return r, nil }
	p := Puller{
		Limiter: limit.New("pull", limit.DefaultConfig(), open, slog.New(slog.DiscardHandler), nil),
		Enabled: func(media.LiveID) bool { return true },
	}
	setting := Setting{URL: "rtsp://camera.test/a", Username: "admin", Password: "secret", LiteralPassword: "secret"}
	return r, p.run(t.Context(), pipeDialer(serve), &jobs.Job{}, setting)
}

// jump moves a track's clock after 4 s.
func jump(jumping int, ticks int32) func(int, time.Duration, *rtp.Packet) {
	return func(track int, at time.Duration, p *rtp.Packet) {
		if track == jumping && at >= 4*time.Second {
			p.Timestamp += uint32(ticks)
		}
	}
}

// fragmentAnnexB sends a frame's Annex B form in two fragments, as if it were one NAL unit.
func fragmentAnnexB(h265 bool, prefix, suffix string) func([][]byte) [][]byte {
	return func(units [][]byte) [][]byte {
		data := []byte(prefix + string(bytes.Join(units, []byte{0, 0, 1})) + suffix)
		header, kind, body := []byte{data[0]&0xe0 | 28}, data[0]&0x1f, data[1:]
		if h265 {
			header, kind, body = []byte{49 << 1, data[1]}, data[0]>>1, data[2:]
		}
		return [][]byte{slices.Concat(header, []byte{0x80 | kind}, body[:5]), slices.Concat(header, []byte{0x40 | kind}, body[5:])}
	}
}

func TestQuirkyCamerasPlayWhole(t *testing.T) {
	gops := map[bool][][][]byte{false: encodeGOP(t, false), true: encodeGOP(t, true)}
	h265 := []string{"H264", "H265"}
	markAll := func(_ int, _ time.Duration, p *rtp.Packet) { p.Marker = true }
	for name, q := range map[string]quirk{
		"none":                     {},
		"incomplete SDP lines":     {sdp: []string{"IN IP4 0.0.0.0", "IN ", "IN IP4 127.0.0.1", "IN ", "a=recvonly", "c=IN 10.0.0.1\njunk"}},
		"invalid origin and times": {sdp: []string{"1 1 IN IP4", "1 1 IP IP4", "t=0 0", "t=0 0\nr=0 0"}},
		"track without a clock":    {sdp: []string{"m=audio", "m=notes 0 RTP/AVP 110\na=rtpmap:110 NOTES /0\na=control:notes\nm=audio"}},
		"packetization mode 0":     {sdp: []string{"H264/90000", "H264/90000\na=fmtp:96 packetization-mode=0"}, payloads: fragmentAnnexB(false, "", "")},
		"no marker on video": {packet: func(track int, at time.Duration, p *rtp.Packet) {
			// Only the next frame can end one without a marker, so the last frame has it.
			p.Marker = p.Marker && (track == audioTrack || at >= (videoFrames-1)*time.Second/frameRate)
		}},
		"empty AAC frames": {extra: func(p rtp.Packet) *rtp.Packet {
			if p.SequenceNumber++; p.PayloadType == 96+audioTrack {
				p.Payload = []byte{0, 16, 0, 0}
				return &p
			}
			return nil
		}},
		"unknown kind of track": {sdp: []string{"m=audio", "m=data 0 X/Y\nm=audio"}},
		"all tracks sendonly":   {sdp: []string{"recvonly", "sendonly"}},
		"audio sendonly":        {sdp: []string{"recvonly\na=control:track1", "sendonly\na=control:track1"}},
		"real back channel":     {sdp: []string{"recvonly\na=control:track1", "sendonly\na=control:track1"}, backChannel: true},
		"misnumbered fmtp":      {sdp: []string{"fmtp:97", "fmtp:104"}},
		"no AAC parameters":     {sdp: []string{"a=fmtp", "a=other"}},
		"other payload types":   {packet: func(_ int, _ time.Duration, p *rtp.Packet) { p.PayloadType += 8 }},
		"metadata in the tracks": {extra: func(p rtp.Packet) *rtp.Packet {
			p.PayloadType, p.SequenceNumber, p.Payload = 112, p.SequenceNumber+1, []byte("event")
			return &p
		}},
		"H.264 described as H.265":   {sdp: h265},
		"H.265 described as H.264":   {h265: true},
		"marker on each slice":       {packet: markAll},
		"marker on each H.265 slice": {packet: markAll, h265: true, sdp: h265},
		"no marker on audio": {packet: func(track int, _ time.Duration, p *rtp.Packet) {
			p.Marker = p.Marker && track == videoTrack
		}},
		"new SSRC at each keyframe": {packet: func(track int, at time.Duration, p *rtp.Packet) {
			if track == videoTrack {
				p.SSRC = uint32(at / time.Second)
				p.SequenceNumber += uint16(p.SSRC * 1000)
			}
		}},
		"video clock jumps ahead":    {packet: jump(videoTrack, 3*90000)},
		"video clock jumps back":     {packet: jump(videoTrack, -90000)},
		"audio clock jumps ahead":    {packet: jump(audioTrack, 2*16000)},
		"several units in fragments": {payloads: fragmentAnnexB(false, "", "")},
		"start codes around them":    {payloads: fragmentAnnexB(false, "\x00\x00\x01", "\x00\x00\x00\x01")},
		"the same in H.265":          {payloads: fragmentAnnexB(true, "\x00\x00\x00\x01", "\x00\x00\x01"), h265: true, sdp: h265},
		"H.265 units in one fragment": {h265: true, sdp: h265, payloads: func(units [][]byte) (payloads [][]byte) {
			for _, u := range units {
				payloads = append(payloads, slices.Concat([]byte{49 << 1, u[1], 0xc0 | u[0]>>1}, u[2:]))
			}
			return payloads
		}},
		"invalid source description": {lateVideo: true},
		"expiring nonce":             {expiringNonce: true},
		"host name as source":        {response: []string{";unicast", ";unicast;source=camera.invalid;destination=client.invalid"}},
		"no channels":                {response: []string{`;interleaved=\d-\d`, ""}},
		"no Transport field":         {response: []string{`Transport: .*\n`, ""}},
		"empty reason phrase":        {response: []string{"200 OK", "200 "}},
		"no reason phrase":           {response: []string{"200 OK", "200"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, err := record(t, func(c net.Conn) { q.serve(c, gops[q.h265]) })
				video, audio := r.units[normalize.VideoTrack], r.units[normalize.AudioTrack]
				if !strings.Contains(err.Error(), errNoMedia.Error()) || len(r.runs) != 1 || len(video) != videoFrames {
					t.Fatalf("got %d runs, %d video frames and error %v", len(r.runs), len(video), err)
				}
				const tolerance = 100 * time.Millisecond
				for i, u := range video {
					if at := media.TicksToDuration(u.PTS, 90000); (at-time.Duration(i)*time.Second/frameRate).Abs() > tolerance || u.Key != (i%frameRate == 0) {
						t.Fatalf("video frame %d is at %v, keyframe: %v", i, at, u.Key)
					}
				}
				audio = slices.DeleteFunc(audio, func(u media.Unit) bool { return len(u.Payload) != 3 }) // silence
				if len(audio) < audioFrames-2 && !q.backChannel {
					t.Errorf("got %d of %d audio frames", len(audio), audioFrames)
				}
				for _, u := range audio {
					if at := media.TicksToDuration(u.PTS, 16000); (at - time.Duration(u.Payload[2])*audioFrame).Abs() > tolerance {
						t.Fatalf("audio frame %d is at %v", u.Payload[2], at)
					}
				}
				time.Sleep(time.Second) // the camera's goroutines end
			})
		})
	}
}

func TestFailuresNameTheirCause(t *testing.T) {
	gop := encodeGOP(t, false)
	answers := func(text string) func(net.Conn) {
		return func(c net.Conn) {
			_, _ = conn.NewConn(c).ReadRequest()
			_, _ = io.WriteString(c, text)
			_, _ = io.Copy(io.Discard, c)
		}
	}
	camera := func(q quirk) func(net.Conn) { return func(c net.Conn) { q.serve(c, gop) } }
	for want, serve := range map[string]func(net.Conn){
		"answers with HTTP instead of RTSP": answers("HTTP/1.1 400 Bad Request\r\n\r\n"),
		"is not valid RTSP$":                answers("RTSP/9.9 200 OK\r\n\r\n"),
		"other than Basic or Digest":        answers("RTSP/1.0 401 No\r\nWWW-Authenticate: Bearer x\r\n\r\n"),
		"not a session description":         camera(quirk{response: []string{"application/sdp", "text/html"}}),
		"offers only UDP":                   camera(quirk{response: []string{`RTP/AVP/TCP.*\r`, "RTP/AVP;server_port=2-3\r"}}),
		"SRTP key exchange":                 camera(quirk{response: []string{`(?s)200 OK(.*Transport)`, "463 No$1"}}),
		"same channel":                      camera(quirk{response: []string{"=2-3", "=0-1"}}),
		"AAC parameters in the SDP":         camera(quirk{sdp: []string{"config=1408", "config=?"}}),
		"RTP payload type 26 instead of H264": camera(quirk{packet: func(track int, _ time.Duration, p *rtp.Packet) {
			p.PayloadType = cmp.Or(uint8(track*97), 26)
		}}),
	} {
		synctest.Test(t, func(t *testing.T) {
			if _, err := record(t, serve); !regexp.MustCompile(want).MatchString(fmt.Sprint(err)) {
				t.Errorf("got %q, want %q", err, want)
			}
			time.Sleep(time.Second) // the camera's goroutines end
		})
	}
}
