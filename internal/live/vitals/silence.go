package vitals

import (
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
)

// minSoundFrames is how many frames of a second must have sound. An encoder may write a larger frame
// now and then although its input is silent.
const minSoundFrames = 3

// observeSound notes the seconds that have sound. It looks at only a few frames of each.
func (m *Monitor) observeSound(u *media.Unit, s *secondStats) {
	if s.soundFrames == minSoundFrames || !hasSound(u, m.run.audio.Codec) {
		return
	}
	s.soundFrames++
	if s.soundFrames == minSoundFrames {
		m.soundAt = m.now
	}
}

// hasSound reports whether an audio frame is anything but digital silence, without decoding it.
func hasSound(u *media.Unit, c media.Codec) bool {
	if u.Filler || len(u.Payload) < silentFrameBytes {
		return false
	}
	_, isMP3 := c.(*codec.MP3)
	return !isMP3 || !mpegaudio.IsSilent(u.Payload)
}

// silence returns how long the encoder has sent no sound, or 0 if it has no audio track.
func (m *Monitor) silence() time.Duration {
	hasAudioTrack := m.run.audio.ID != 0
	if !hasAudioTrack {
		return 0
	}
	return m.now - max(m.soundAt, m.connectedAt)
}
