package vitals

import "time"

// Codes of findings that explain why the server rejected an encoder.
const (
	RejectedVideoCodec  = "rejected_video_codec" // Format names the codec, if it is known
	RejectedAudioCodec  = "rejected_audio_codec" // Format names the codec, if it is known
	RejectedVideoConfig = "rejected_video_config"
	RejectedAudioConfig = "rejected_audio_config"
	RejectedMultitrack  = "rejected_multitrack"
	RejectedBitRate     = "rejected_bit_rate" // actual, limit: bit/s
	RejectedFrameSize   = "rejected_frame_size"
	RejectedTimestamps  = "rejected_timestamps"
	RejectedMalformed   = "rejected_malformed"
	RejectedKeyInUse    = "rejected_key_in_use"
	RejectedStreamLimit = "rejected_stream_limit"
	RejectedMemory      = "rejected_memory"
	RejectedInternal    = "rejected_internal"
)

var rejectionTexts = map[string]string{
	RejectedVideoCodec:  "The video codec ({format}) is not supported. Set the encoder to H.264.",
	RejectedAudioCodec:  "The audio codec ({format}) is not supported. Set the encoder to AAC.",
	RejectedVideoConfig: "The video header is invalid. Restart the encoder or choose another video encoder.",
	RejectedAudioConfig: "The audio settings are not supported. Set the encoder to AAC-LC, mono or stereo, at 44.1 or 48 kHz.",
	RejectedMultitrack:  "The stream has too many tracks. Send fewer video tracks, or turn off multitrack streaming.",
	RejectedBitRate: "The bit rate was {actual}, above the limit of {limit}. " +
		"Lower the encoder's bit rate, and send files in real time (ffmpeg: -re).",
	RejectedFrameSize:   "A frame or segment was too large. Lower the encoder's bit rate or resolution.",
	RejectedTimestamps:  "The timestamps or settings changed too often. Restart the encoder and send only one stream with this key.",
	RejectedMalformed:   "The encoder sent invalid data. Restart or update it, and set it to H.264 and AAC.",
	RejectedKeyInUse:    "A second encoder tried to use this stream key. Stop one of them, or reset the key if it is not yours.",
	RejectedStreamLimit: "Too many streams are live. End another stream or ask an administrator to raise the limit.",
	RejectedMemory: "The server does not have enough memory for another stream. " +
		"End another stream, use another node, or ask an administrator to raise the memory budget.",
	RejectedInternal: "The server failed to process the stream. Try again, and ask an administrator to check the log.",
}

// keyInUseSpan is how long a second encoder's attempt is reported.
const keyInUseSpan = 30 * time.Second

// Rejection is the reason why the server refused or disconnected an encoder.
type Rejection struct {
	Code   string // one of the Rejected codes
	Format string // see Finding.Format
}

// Reject records a rejection, which is reported until the next encoder is accepted. For a
// connected encoder, call it before Disconnected.
func (m *Monitor) Reject(r Rejection, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := Finding{Code: r.Code, Severity: Error, Since: at, Format: r.Format, Values: map[string]float64{}}
	switch r.Code {
	case RejectedKeyInUse:
		f.Severity = Warning // the first encoder is unaffected
	case RejectedBitRate:
		m.advance(at)
		// Report the encoder's average bit rate over the last limitSpan seconds.
		from := max(m.connectedAt, (m.now - limitSpan*time.Second).Truncate(time.Second))
		bytes := m.seconds.sum(m.seconds.currentSecond - int64(from/time.Second) + 1).bytes
		f.Values["actual"] = float64(bytes*8) / max(m.now-from, time.Second).Seconds()
		f.Values["limit"] = float64(m.bitRateLimit)
	}
	m.rejection = f
}

// RejectionText describes why the last encoder was rejected. It returns "" if the last encoder was
// not rejected.
func (m *Monitor) RejectionText() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	// A warning is about a second encoder that tried the same key, not about the accepted one.
	if m.rejection.Severity != Error {
		return ""
	}
	return Text(m.rejection)
}

// rejections returns the last rejection as a finding, if it still applies. A second encoder's
// attempt is reported only for keyInUseSpan, and only while the first encoder is connected.
func (m *Monitor) rejections(at time.Time) []Finding {
	f := m.rejection
	if f.Code == "" {
		return nil
	}
	if f.Code == RejectedKeyInUse && (!m.connected || at.Sub(f.Since) > keyInUseSpan) {
		return nil
	}
	return []Finding{f}
}
