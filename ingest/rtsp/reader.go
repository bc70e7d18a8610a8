package rtsp

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/pion/rtcp"
	pion "github.com/pion/rtp"
)

const (
	// frameHeaderSize covers '$', the channel and the length (RFC 2326, section 10.12).
	frameHeaderSize = 4
	// senderReportSize covers a sender report up to its RTP timestamp (RFC 3550, section 6.4.1).
	senderReportSize = 20
)

// ErrHTTP reports a peer that answers with HTTP.
var ErrHTTP = errors.New("the response is HTTP instead of RTSP")

// messageStarts lists the two-byte prefixes that the library recognizes as the start of a response
// or a request.
var messageStarts = []string{"RT", "AN", "DE", "GE", "OP", "PA", "PL", "RE", "SE", "TE"}

// Reader sits between an RTSP connection and gortsplib. It extracts the interleaved media before
// the library sees it. The library would drop packets with a new SSRC or an undeclared payload
// type, and would drop sender reports that come with an invalid source description. Reader also
// repairs malformed lines in RTSP messages.
type Reader struct {
	// Heartbeat makes the Reader pass an empty frame to the library for each frame that goes to a
	// callback of Divert instead. Otherwise the library's client would consider the connection idle.
	Heartbeat bool
	// OnMalformed is called for each diverted frame that is not RTP. It may be nil.
	OnMalformed func()

	in       *bufio.Reader
	channels [256]atomic.Pointer[func([]byte)] // handler of each diverted channel

	buffer, pending []byte // pending is the part of buffer that the library has yet to read
	rawBytes        int    // bytes to pass on unchanged after pending
	started         bool   // next has seen the connection's first bytes
	inHeader        bool   // the next line belongs to a message's header
	bodySize        int    // the Content-Length of that message
}

// NewReader returns a Reader that passes everything on until Divert is called.
func NewReader(r io.Reader) *Reader { return &Reader{in: bufio.NewReader(r)} }

// Divert sends the RTP packets of a channel, and the sender reports of the next channel, to
// callbacks that run during Read. It may be called from any goroutine.
func (r *Reader) Divert(channel int, onRTP func(*pion.Packet), onRTCP func(rtcp.Packet)) {
	r.channels[byte(channel)].Store(new(func(data []byte) {
		if p := new(pion.Packet); p.Unmarshal(data) == nil {
			onRTP(p)
		} else if r.OnMalformed != nil {
			r.OnMalformed()
		}
	}))
	r.channels[byte(channel+1)].Store(new(func(data []byte) {
		// A sender report comes first in a compound packet.
		if len(data) >= senderReportSize && rtcp.PacketType(data[1]) == rtcp.TypeSenderReport {
			onRTCP(&rtcp.SenderReport{NTPTime: binary.BigEndian.Uint64(data[8:]), RTPTime: binary.BigEndian.Uint32(data[16:])})
		}
	}))
}

func (r *Reader) Read(p []byte) (n int, err error) {
	for len(r.pending) == 0 && r.rawBytes == 0 {
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	if len(r.pending) > 0 {
		n = copy(p, r.pending)
		r.pending = r.pending[n:]
		return n, nil
	}
	n, err = r.in.Read(p[:min(len(p), r.rawBytes)])
	r.rawBytes -= n
	return n, err
}

// next reads one interleaved frame or one line of an RTSP message. If the next byte starts neither,
// it skips that byte.
func (r *Reader) next() error {
	if r.inHeader {
		return r.readLine()
	}
	head, err := r.in.Peek(frameHeaderSize)
	if err != nil {
		return err
	}
	isFirstMessage := !r.started
	r.started = true
	switch {
	case head[0] == '$':
		return r.readFrame(head[1], int(binary.BigEndian.Uint16(head[2:])))
	case isFirstMessage && string(head) == "HTTP":
		return ErrHTTP
	case slices.Contains(messageStarts, string(head[:2])):
		return r.readLine()
	}
	_, err = r.in.Discard(1)
	return err
}

func (r *Reader) readFrame(channel byte, size int) error {
	handle := r.channels[channel].Load()
	// The channel is not diverted, so pass the frame to the library unchanged.
	if handle == nil {
		r.rawBytes = frameHeaderSize + size
		return nil
	}
	frame := make([]byte, frameHeaderSize+size)
	if _, err := io.ReadFull(r.in, frame); err != nil {
		return err
	}
	(*handle)(frame[frameHeaderSize:])
	if r.Heartbeat {
		r.buffer = append(r.buffer[:0], '$', channel, 0, 0)
		r.pending = r.buffer
	}
	return nil
}

// readLine reads and repairs one line of a message's start or header, and queues it for the
// library.
func (r *Reader) readLine() error {
	line, err := r.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	line = bytes.TrimRight(line, " \r\n")
	r.buffer = append(r.buffer[:0], line...)
	switch name, value, _ := bytes.Cut(line, []byte(":")); {
	case !r.inHeader: // the request line or status line
		r.inHeader, r.bodySize = true, 0
		if len(line) == len("RTSP/1.0 200") && bytes.HasPrefix(line, []byte("RTSP/")) {
			r.buffer = append(r.buffer, " -"...) // the library requires a reason phrase
		}
	case len(line) == 0: // the header ends, and the body is passed on unchanged
		r.inHeader, r.rawBytes = false, r.bodySize
	case bytes.EqualFold(name, []byte("Content-Length")):
		// The error is ignored, because the library refuses an invalid length.
		size, _ := strconv.ParseUint(string(bytes.TrimSpace(value)), 10, 30)
		r.bodySize = int(size)
	}
	r.buffer = append(r.buffer, "\r\n"...)
	r.pending = r.buffer
	return nil
}
