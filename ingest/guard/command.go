package guard

import (
	"encoding/binary"
	"math"
	"strconv"

	"shoal/internal/media/amf0"
)

// controlStream is the message stream of commands that concern the connection (RTMP, section
// 7.2.1).
const controlStream = 0

// arguments are the values of a command: name, transaction, command object, and what follows.
type arguments []any

// Positions in arguments.
const (
	nameArg        = 0
	transactionArg = 1
	objectArg      = 2 // the command object, which only connect uses
	streamArg      = 3 // the stream's name or ID
)

func (a arguments) at(n int) any {
	if n < len(a) {
		return a[n]
	}
	return nil
}

func (a arguments) text(n int) string {
	switch v := a.at(n).(type) {
	case string:
		return v
	case float64: // some encoders send an all-digit name as a number
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return ""
}

// transaction returns the transaction ID, or 0 if it is not an integer in range.
func (a arguments) transaction() float64 {
	n, _ := a.at(transactionArg).(float64)
	if n != math.Trunc(n) || math.Abs(n) > 1<<31 {
		return 0
	}
	return n
}

// handleCommand decodes a command (RTMP, section 7.2) and re-encodes it for the RTMP library with
// only the arguments that the library expects. The only client-controlled values that reach the
// library are strings and small numbers.
func (c *Conn) handleCommand(stream uint32, b []byte) error {
	values, err := amf0.Decode(b)
	if err != nil {
		return &Error{ReasonAMF, "invalid AMF command", err}
	}
	args := arguments(values)
	name, _ := args.at(nameArg).(string)
	switch name {
	case "connect":
		o, _ := args.at(objectArg).(amf0.Object)
		c.queueForLibrary(controlStream, name, args.transaction(), amf0.Object{
			{Name: "app", Value: o.String("app")},
			{Name: "flashVer", Value: o.String("flashVer")},
			{Name: "tcUrl", Value: o.String("tcUrl")},
		})
	case "createStream":
		c.queueForLibrary(controlStream, name, args.transaction(), nil)
	case "releaseStream", "FCPublish", "FCUnpublish":
		c.queueForLibrary(controlStream, name, args.transaction(), nil, args.text(streamArg))
	case "publish":
		return c.handlePublish(stream, args)
	case "deleteStream":
		c.deleteStream(args)
	case "closeStream":
		if c.publishedStream != 0 {
			c.queueForLibrary(controlStream, name, args.transaction(), nil)
		}
	case "play", "play2":
		c.sendError(stream, "NetStream.Play.Failed", "RTMP playback is not supported; use HLS")
		c.discardWrites.Store(true)
		return violation(ReasonPlay, "client requested RTMP playback, which is not supported")
	default: // includes _result and _error, which would make the library fail
		c.watcher.Dropped(DropCommand)
	}
	return nil
}

// handlePublish forwards a connection's first publish command and rejects later ones. The library
// would accept a second publish command, but could not tell the two streams' media apart.
func (c *Conn) handlePublish(stream uint32, args arguments) error {
	if c.publishedStream != 0 {
		c.watcher.Dropped(DropPublish)
		c.sendError(stream, "NetStream.Publish.BadName", "this connection has already published; open a new connection")
		return nil
	}
	if stream == controlStream {
		return violation(ReasonCommand, "publish sent on the control stream; send createStream first")
	}
	c.publishedStream = stream
	c.queueForLibrary(stream, "publish", args.transaction(), nil, args.text(streamArg), "live")
	return nil
}

// deleteStream forwards the command only for the published stream, because any other ID makes the
// library fail. A non-numeric ID, as sent by GStreamer's rtmp2sink, means the published stream.
func (c *Conn) deleteStream(args arguments) {
	id, isNumber := args.at(streamArg).(float64)
	namesOtherStream := isNumber && id != float64(c.publishedStream)
	if c.publishedStream == 0 || c.deleted || namesOtherStream {
		c.watcher.Dropped(DropCommand)
		return
	}
	c.deleted = true
	c.queueForLibrary(controlStream, "deleteStream", args.transaction(), nil, float64(c.publishedStream))
}

const (
	libraryChunkSize   = 0xffffff // bytes; no message is larger
	commandChunkStream = 3        // the chunk stream of commands to the library
)

// queueForLibrary appends a command for the library to read, as one chunk with a full header. The
// values are in the order of arguments, so a nil stands for the unused command object.
func (c *Conn) queueForLibrary(stream uint32, values ...any) {
	if !c.chunkSizeSent {
		c.chunkSizeSent = true
		// Before the first command, send Set Chunk Size, so that every command fits in one chunk.
		// The header has chunk stream 2, timestamp 0, length 4, the type and message stream 0.
		c.out = append(c.out, 2, 0, 0, 0, 0, 0, 4, typeSetChunkSize, 0, 0, 0, 0)
		c.out = binary.BigEndian.AppendUint32(c.out, libraryChunkSize)
	}
	headerStart := len(c.out)
	// The chunk stream, a 3-byte timestamp, a 3-byte length and the type.
	c.out = append(c.out, commandChunkStream, 0, 0, 0, 0, 0, 0, typeCommand)
	c.out = binary.LittleEndian.AppendUint32(c.out, stream)
	bodyStart := len(c.out)
	c.out = amf0.Append(c.out, values...)
	size := len(c.out) - bodyStart
	// Fill in the header's 24-bit message length, which was left at 0 above.
	c.out[headerStart+4], c.out[headerStart+5], c.out[headerStart+6] = byte(size>>16), byte(size>>8), byte(size)
}
