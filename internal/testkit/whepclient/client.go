// Package whepclient is a WHEP viewer for tests. It uses only the loopback interface.
package whepclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/logging"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"
)

// Options configures a Client.
type Options struct {
	NoAudio, NoVideo bool
	Token            string // sent as a bearer token
	Discard          bool   // count the bytes without keeping the packets
}

// StatusError is a refusal by the server.
type StatusError struct {
	Status int
	Body   string
}

func (e *StatusError) Error() string { return fmt.Sprintf("status %d: %s", e.Status, e.Body) }

// Client is one session.
type Client struct {
	Video, Audio Track
	Answer       string // the server's SDP answer
	Location     string // the Location header, which identifies the session

	pc *webrtc.PeerConnection
}

// Dial creates a session and returns without waiting for media. The caller must close the client.
func Dial(ctx context.Context, url string, o Options) (*Client, error) {
	s := webrtc.SettingEngine{LoggerFactory: &logging.DefaultLoggerFactory{Writer: io.Discard}}
	s.SetIPFilter(net.IP.IsLoopback)
	s.SetRemoteIPFilter(net.IP.IsLoopback)
	s.SetIncludeLoopbackCandidate(true)
	s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.DisableSRTPReplayProtection(true) // so that a test can request a packet that it already has
	api := webrtc.NewAPI(webrtc.WithSettingEngine(s), webrtc.WithInterceptorRegistry(&interceptor.Registry{}))
	pc, err := api.NewPeerConnection(webrtc.Configuration{})
	if err != nil {
		return nil, err
	}
	c := &Client{pc: pc}
	pc.OnTrack(func(remote *webrtc.TrackRemote, receiver *webrtc.RTPReceiver) {
		t := &c.Audio
		if remote.Kind() == webrtc.RTPCodecTypeVideo {
			t = &c.Video
		}
		go t.readReports(receiver, remote.Codec().ClockRate)
		t.read(remote, o.Discard)
	})
	if err := c.negotiate(ctx, url, o); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Client) negotiate(ctx context.Context, url string, o Options) error {
	for kind, skip := range map[webrtc.RTPCodecType]bool{webrtc.RTPCodecTypeVideo: o.NoVideo, webrtc.RTPCodecTypeAudio: o.NoAudio} {
		if skip {
			continue
		}
		receiveOnly := webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly}
		if _, err := c.pc.AddTransceiverFromKind(kind, receiveOnly); err != nil {
			return err
		}
	}
	gathered := webrtc.GatheringCompletePromise(c.pc)
	offer, err := c.pc.CreateOffer(nil)
	if err := errors.Join(err, c.pc.SetLocalDescription(offer)); err != nil {
		return err
	}
	<-gathered
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(c.pc.LocalDescription().SDP))
	if err != nil {
		return err
	}
	req.Close = true
	req.Header.Set("Content-Type", "application/sdp")
	if o.Token != "" {
		req.Header.Set("Authorization", "Bearer "+o.Token)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusCreated {
		return &StatusError{res.StatusCode, string(body)}
	}
	c.Answer, c.Location = string(body), res.Header.Get("Location")
	return c.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: c.Answer})
}

// NACK reports a packet as lost.
func (c *Client) NACK(p *rtp.Packet) error {
	return c.pc.WriteRTCP([]rtcp.Packet{&rtcp.TransportLayerNack{MediaSSRC: p.SSRC, Nacks: []rtcp.NackPair{{PacketID: p.SequenceNumber}}}})
}

// Closed reports whether the connection has failed or was closed, which are the last two states.
func (c *Client) Closed() bool { return c.pc.ConnectionState() >= webrtc.PeerConnectionStateFailed }

// State describes the connection's ICE and DTLS states, for failure messages.
func (c *Client) State() string {
	return fmt.Sprintf("ICE %v, DTLS %v", c.pc.ICEConnectionState(), c.pc.SCTP().Transport().State())
}

// Close ends the connection without sending DELETE.
func (c *Client) Close() { _ = c.pc.GracefulClose() }

// Track records what has arrived on one track.
type Track struct {
	Bytes atomic.Int64 // total size of the RTP packets, including their headers
	// Samples is the duration of an audio track's packets, at 48 kHz.
	Samples atomic.Int64

	mu        sync.Mutex
	packets   []*rtp.Packet
	report    *rtcp.SenderReport
	clockRate uint32
}

func (t *Track) read(remote *webrtc.TrackRemote, discard bool) {
	buf := make([]byte, 1500)
	for {
		n, _, err := remote.Read(buf)
		if err != nil {
			return
		}
		if p := new(rtp.Packet); !discard && p.Unmarshal(slices.Clone(buf[:n])) == nil {
			t.mu.Lock()
			t.packets = append(t.packets, p)
			t.mu.Unlock()
		}
		if remote.Kind() == webrtc.RTPCodecTypeAudio {
			size, _ := new(rtp.Header).Unmarshal(buf[:n]) // pion has parsed it before
			t.Samples.Add(opus.PacketDuration2(buf[size:n]))
		}
		t.Bytes.Add(int64(n))
	}
}

func (t *Track) readReports(receiver *webrtc.RTPReceiver, clockRate uint32) {
	for {
		packets, _, err := receiver.ReadRTCP()
		if err != nil {
			return
		}
		if report, ok := packets[0].(*rtcp.SenderReport); ok {
			t.mu.Lock()
			t.report, t.clockRate = report, clockRate
			t.mu.Unlock()
		}
	}
}

// Packets returns the packets in order of arrival.
func (t *Track) Packets() []*rtp.Packet {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.packets)
}

// Time returns when a packet plays on the sender's clock, or 0 before the first sender report.
func (t *Track) Time(p *rtp.Packet) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.report == nil {
		return 0
	}
	// The report pairs an NTP time, in 32.32 fixed point, with an RTP timestamp. The packet's distance
	// from that timestamp is converted to int32, so that it survives a wraparound.
	seconds := float64(t.report.NTPTime)/(1<<32) + float64(int32(p.Timestamp-t.report.RTPTime))/float64(t.clockRate)
	return time.Duration(seconds * float64(time.Second))
}

// H264 returns the complete frames of a video track in Annex B format.
func (t *Track) H264() []byte {
	var depacketizer codecs.H264Packet
	var stream []byte
	complete := 0
	for _, p := range t.Packets() {
		nals, _ := depacketizer.Unmarshal(p.Payload) // a decoder reports what is missing
		stream = append(stream, nals...)
		if p.Marker { // the frame's last packet
			complete = len(stream)
		}
	}
	return stream[:complete]
}
