package guard

import (
	"bytes"
	"encoding/binary"
)

// Message types (RTMP, sections 5.4 and 7.1). All others are dropped.
const (
	typeSetChunkSize  = 1
	typeAbort         = 2
	typeAck           = 3
	typeUserControl   = 4
	typeWindowAckSize = 5
	typePeerBandwidth = 6
	typeAudio         = 8
	typeVideo         = 9
	typeDataAMF3      = 15
	typeCommandAMF3   = 17
	typeData          = 18
	typeCommand       = 20
	typeAggregate     = 22
)

// shouldBuffer reports whether to buffer a message. It is called when the header arrives.
func (c *Conn) shouldBuffer(kind byte, stream uint32) bool {
	switch kind {
	case typeSetChunkSize, typeAbort, typeWindowAckSize, typeCommand, typeCommandAMF3:
		return true
	case typeAudio, typeVideo, typeAggregate, typeData, typeDataAMF3:
		return c.accepted && !c.cleanStop && stream == c.publishedStream
	}
	return false
}

// dropReason returns the reason why a message was not buffered.
func (c *Conn) dropReason(kind byte) Drop {
	switch kind {
	case typeAck, typeUserControl, typePeerBandwidth:
		return DropControl
	case typeAudio, typeVideo, typeAggregate, typeData, typeDataAMF3:
		switch {
		case !c.accepted:
			return DropEarly
		case c.cleanStop:
			return DropLate
		}
		return DropStream
	}
	return DropType
}

// handleMessage handles a complete, buffered message.
func (c *Conn) handleMessage(kind byte, stream, timestamp uint32, b []byte) error {
	switch kind {
	case typeSetChunkSize, typeAbort, typeWindowAckSize:
		if len(b) < 4 {
			c.watcher.Dropped(DropMalformed)
			return nil
		}
		return c.handleControl(kind, binary.BigEndian.Uint32(b))
	case typeAudio, typeVideo, typeData:
		return c.handleMedia(Kind(kind), timestamp, b)
	case typeAggregate:
		return c.handleAggregate(timestamp, b)
	case typeDataAMF3, typeCommandAMF3:
		// The first byte selects the encoding. 0 is AMF0, the only one that encoders use (RTMP,
		// section 7.1.1).
		if len(b) == 0 || b[0] != 0 {
			c.watcher.Dropped(DropType)
			return nil
		}
		b = b[1:]
		if kind == typeCommandAMF3 {
			return c.handleCommand(stream, b)
		}
		return c.handleMedia(Data, timestamp, b)
	}
	return c.handleCommand(stream, b)
}

// handleControl handles a protocol control message (RTMP, section 5.4).
func (c *Conn) handleControl(kind byte, value uint32) error {
	switch kind {
	case typeSetChunkSize:
		size := value & 0x7fffffff // the top bit is reserved
		if size == 0 {
			return violation(ReasonChunk, "invalid chunk size 0")
		}
		c.chunks.chunkSize = int(min(size, maxChunkSize))
	case typeAbort:
		c.chunks.abortID(value)
	case typeWindowAckSize:
		c.setWindow(value)
	}
	return nil
}

// handleMedia passes a message to the Watcher. Audio and video reset the idle timeout.
func (c *Conn) handleMedia(kind Kind, timestamp uint32, b []byte) error {
	if len(b) == 0 {
		c.watcher.Dropped(DropEmpty)
		return nil
	}
	if kind != Data {
		c.lastMediaAt = c.in.lastReadAt
	}
	return c.watcher.Media(Message{Kind: kind, Timestamp: timestamp, Payload: b, Arrival: c.in.lastReadAt})
}

// handleAggregate splits an aggregate message (RTMP, section 7.1.6): a sequence of FLV tags, each
// followed by its size. The first tag gets the message's timestamp, and the others keep their
// offsets from it. Each tag is copied, because it may be retained for a long time.
func (c *Conn) handleAggregate(timestamp uint32, b []byte) error {
	const tagHeaderSize, tagTrailerSize = 11, 4
	var firstStamp uint32
	for first := true; len(b) > 0; first = false {
		if len(b) < tagHeaderSize {
			c.watcher.Dropped(DropMalformed)
			return nil
		}
		// The header has the type, a 24-bit size, and a timestamp whose highest byte comes last.
		kind, size := b[0], int(b[1])<<16|int(b[2])<<8|int(b[3])
		stamp := uint32(b[7])<<24 | uint32(b[4])<<16 | uint32(b[5])<<8 | uint32(b[6])
		if first {
			firstStamp = stamp
		}
		if len(b) < tagHeaderSize+size {
			c.watcher.Dropped(DropMalformed)
			return nil
		}
		switch kind {
		case typeAudio, typeVideo, typeData:
			if err := c.handleMedia(Kind(kind), timestamp+stamp-firstStamp, bytes.Clone(b[tagHeaderSize:tagHeaderSize+size])); err != nil {
				return err
			}
		default:
			c.watcher.Dropped(DropType)
		}
		b = b[min(len(b), tagHeaderSize+size+tagTrailerSize):]
	}
	return nil
}
