package flv

// tag is the part of an audio or video tag that belongs to one track. Legacy tags are converted to
// the packet types and FourCCs of enhanced tags.
type tag struct {
	packetType byte // exSequenceStart, exCodedFrames, and so on
	codec      fourCC
	trackID    byte  // the encoder's track ID
	offset     int32 // composition time offset in milliseconds, if it is not part of data
	data       []byte
}

// fourCC is an E-RTMP codec identifier.
type fourCC [4]byte

func cutFourCC(b []byte) (fourCC, []byte, error) {
	if len(b) < 4 {
		return fourCC{}, nil, malformed("truncated FourCC in enhanced tag")
	}
	return fourCC(b), b[4:], nil
}

// name returns a display name for f, omitting unprintable bytes.
func (f fourCC) name(known map[fourCC]string) string {
	if n, ok := known[f]; ok {
		return n
	}
	text := make([]byte, 0, len(f))
	for _, c := range f {
		if c > ' ' && c < 0x7f {
			text = append(text, c)
		}
	}
	return "an unknown codec (FourCC \"" + string(text) + "\")"
}

// int24 reads a signed 24-bit number (FLV, E.1: SI24).
func int24(b []byte) int32 {
	return int32(uint32(b[0])<<24|uint32(b[1])<<16|uint32(b[2])<<8) >> 8
}

// Packet types that enhanced audio and video have in common (E-RTMP, AudioPacketType and
// VideoPacketType).
const (
	exSequenceStart = 0
	exCodedFrames   = 1
	exSequenceEnd   = 2
	exModEx         = 7
)

// skipModEx skips the modifiers before an enhanced packet and returns the type of that packet
// (E-RTMP, "ModEx"). The modifiers add nanosecond precision to timestamps, which Shoal does not
// need.
func skipModEx(kind byte, b []byte) (byte, []byte, error) {
	for kind == exModEx {
		if len(b) < 1 {
			return 0, nil, malformed("truncated modifier in enhanced tag")
		}
		size := int(b[0]) + 1
		b = b[1:]
		// The largest 8-bit size means that the real size follows in 16 bits.
		if size == 256 {
			if len(b) < 2 {
				return 0, nil, malformed("truncated modifier in enhanced tag")
			}
			size = (int(b[0])<<8 | int(b[1])) + 1
			b = b[2:]
		}
		if len(b) < size+1 {
			return 0, nil, malformed("truncated modifier in enhanced tag")
		}
		kind = b[size] & 0x0f
		b = b[size+1:]
	}
	return kind, b, nil
}
