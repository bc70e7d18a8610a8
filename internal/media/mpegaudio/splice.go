package mpegaudio

// maxReservoir is how many bytes before its frame an MPEG-1 frame's data can begin.
const maxReservoir = 511

// Splice prepares MP3 that starts in the middle of a file to follow other audio. The first frames
// may keep their data in frames that were cut off (see Detach), and would be decoded as noise.
type Splice struct {
	available int // bytes of main data since the cut
}

// Add must be called with each frame after the cut, in order. If a frame's audio data begins before
// the cut, Add silences the frame in place by clearing its side information. The rest of the frame,
// its main data, is kept, because it may hold the audio of later frames.
func (s *Splice) Add(frame []byte) {
	if s.available >= maxReservoir {
		return
	}
	side, _ := sideInfo(frame)
	if side == nil {
		return
	}
	if mainDataBegin(side) > s.available {
		clear(side)
		// Set main_data_begin, the first nine bits, to cover all the data since the cut. A decoder
		// may discard whatever precedes that point, and later frames may need it.
		side[0], side[1] = byte(s.available>>1), byte(s.available<<7)
		setCRC(frame, side)
	}
	s.available += len(mainData(frame, side))
}

// mainDataBegin returns how many bytes of earlier frames belong to a frame.
func mainDataBegin(side []byte) int { return int(side[0])<<1 | int(side[1]>>7) }
