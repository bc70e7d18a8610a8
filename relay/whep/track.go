package whep

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	pion "github.com/pion/webrtc/v4"

	"shoal/internal/media"
)

const (
	// streamID groups a session's tracks, so that receivers play them in sync.
	streamID = "shoal"
	// The number of packets kept for retransmission, which covers over a second at 8 Mbit/s. Both
	// values must divide 65536, because the 16-bit sequence number is the index.
	videoHistory, audioHistory = 1024, 64
	// retransmitCost is the number of new packets that earn one retransmission. It bounds the
	// traffic that a congested or malicious receiver can cause.
	retransmitCost = 2
)

type packet struct {
	payload   []byte
	timestamp uint32
	sequence  uint16
	marker    bool
}

// track sends one RTP stream and answers NACKs for it (RFC 4585, section 6.2.1).
type track struct {
	local         *pion.TrackLocalStaticRTP
	sender        *pion.RTPSender
	metrics       *metrics
	countSent     func(bytes int)
	ssrc          uint32
	clockRate     int64
	baseTimestamp uint32 // RTP timestamp at the start of the feed's timeline

	// Owned by the session's goroutine, or by sendToListeners.
	started         bool
	sequence        uint16
	packets, octets uint32

	mu      sync.Mutex
	history []packet
	credit  int // earned by new packets, and spent on retransmissions
}

func newTrack(pc *pion.PeerConnection, kind media.Kind, m *metrics, countSent func(int)) (*track, error) {
	capability, historySize := opusCapability, audioHistory
	if kind == media.Video {
		capability, historySize = h264Capability(h264Profiles[0]), videoHistory
	}
	local, err := pion.NewTrackLocalStaticRTP(capability, kind.String(), streamID)
	if err != nil {
		return nil, err
	}
	sender, err := pc.AddTrack(local)
	if err != nil {
		return nil, err
	}
	return &track{
		local:         local,
		sender:        sender,
		metrics:       m,
		countSent:     countSent,
		ssrc:          uint32(sender.GetParameters().Encodings[0].SSRC),
		clockRate:     int64(capability.ClockRate),
		baseTimestamp: rand.Uint32(),
		history:       make([]packet, historySize),
		credit:        historySize,
		// Start in the lower half: SRTP fails if the numbers wrap before a packet has arrived.
		sequence: rand.N[uint16](1 << 15),
	}, nil
}

func (t *track) timestamp(at time.Duration) uint32 {
	wholeTicks := int64(at/time.Second) * t.clockRate
	fractionTicks := (int64(at%time.Second)*t.clockRate + int64(time.Second/2)) / int64(time.Second)
	return t.baseTimestamp + uint32(wholeTicks+fractionTicks)
}

// write sends a frame with the given presentation time. Frames before the first keyframe are
// skipped.
func (t *track) write(f *frame, at time.Duration) {
	t.started = t.started || f.keyframe
	if !t.started {
		return
	}
	timestamp := t.timestamp(at)
	for i, payload := range f.payloads {
		endsVideoFrame := f.kind == media.Video && i == len(f.payloads)-1
		p := packet{payload: payload, timestamp: timestamp, sequence: t.sequence, marker: endsVideoFrame}
		t.mu.Lock()
		t.history[int(p.sequence)%len(t.history)] = p
		t.credit = min(t.credit+1, len(t.history))
		t.mu.Unlock()
		t.send(p)
		t.sequence++
		t.packets++
		t.octets += uint32(len(payload))
	}
}

// send writes one packet, and treats an error as packet loss. ICE detects a connection that stays
// broken.
func (t *track) send(p packet) {
	header := rtp.Header{Version: 2, Marker: p.marker, SequenceNumber: p.sequence, Timestamp: p.timestamp}
	if t.local.WriteRTP(&rtp.Packet{Header: header, Payload: p.payload}) == nil {
		t.metrics.sentBytes.Add(float64(len(p.payload)))
		t.countSent(len(p.payload))
	}
}

// readFeedback answers NACKs until the connection is closed.
func (t *track) readFeedback() {
	buf := make([]byte, 1500)
	for {
		n, _, err := t.sender.Read(buf)
		if err != nil {
			return
		}
		packets, _ := rtcp.Unmarshal(buf[:n]) // malformed feedback is ignored
		for _, p := range packets {
			if nack, ok := p.(*rtcp.TransportLayerNack); ok && nack.MediaSSRC == t.ssrc {
				t.answerNACK(nack)
			}
		}
	}
}

// answerNACK retransmits each packet that the receiver reports as lost.
func (t *track) answerNACK(nack *rtcp.TransportLayerNack) {
	for _, pair := range nack.Nacks {
		for sequence := range pair.Range {
			t.retransmit(sequence)
		}
	}
}

// retransmit sends a packet again, if it is still in the history and enough credit is left.
func (t *track) retransmit(sequence uint16) {
	t.mu.Lock()
	p := t.history[int(sequence)%len(t.history)]
	ok := p.payload != nil && p.sequence == sequence && t.credit >= retransmitCost
	if ok {
		t.credit -= retransmitCost
	}
	t.mu.Unlock()
	if ok {
		t.metrics.retransmitted.Inc()
		t.send(p)
	}
}

func (t *track) senderReport(now time.Time, at time.Duration) *rtcp.SenderReport {
	const ntpEpochOffset = 2208988800 // seconds from 1900 to 1970
	return &rtcp.SenderReport{
		SSRC: t.ssrc, RTPTime: t.timestamp(at), PacketCount: t.packets, OctetCount: t.octets,
		NTPTime: uint64(now.Unix()+ntpEpochOffset)<<32 | uint64(now.Nanosecond())<<32/uint64(time.Second),
	}
}
