package flv

import (
	"math"

	"shoal/ingest"
	"shoal/internal/media/amf0"
)

// Limits on metadata values. A number beyond its limit is treated as absent.
const (
	maxPixels      = 1 << 14
	maxFrameRate   = 1000
	maxKilobits    = 1 << 20
	maxEncoderName = 200 // bytes of an encoder's name
)

// Metadata parses the body of a script tag (FLV, E.4.4; RTMP 1.0, section 7.1.2). It returns false
// unless the tag is onMetaData, optionally preceded by @setDataFrame. Errors come from amf0.Decode.
func Metadata(body []byte) (ingest.Announcement, bool, error) {
	values, err := amf0.Decode(body)
	if err != nil {
		return ingest.Announcement{}, false, err
	}
	if len(values) > 0 && values[0] == "@setDataFrame" {
		values = values[1:]
	}
	if len(values) < 2 || values[0] != "onMetaData" {
		return ingest.Announcement{}, false, nil
	}
	properties, ok := values[1].(amf0.Object)
	if !ok {
		return ingest.Announcement{}, false, nil
	}
	announcement := ingest.Announcement{
		Width:        int(numberProperty(properties, "width", maxPixels)),
		Height:       int(numberProperty(properties, "height", maxPixels)),
		FrameRate:    numberProperty(properties, "framerate", maxFrameRate),
		VideoBitrate: int(numberProperty(properties, "videodatarate", maxKilobits) * 1000),
		AudioBitrate: int(numberProperty(properties, "audiodatarate", maxKilobits) * 1000),
		Encoder:      encoderName(properties),
	}
	if announcement.FrameRate == 0 {
		announcement.FrameRate = numberProperty(properties, "fps", maxFrameRate)
	}
	hasSize := announcement.Width > 0 && announcement.Height > 0
	announcement.Video = namesCodec(properties.Get("videocodecid")) || properties.Get("hasVideo") == true || hasSize
	announcement.Audio = namesCodec(properties.Get("audiocodecid")) || properties.Get("hasAudio") == true
	return announcement, true, nil
}

// numberProperty returns the named property if it is a number in (0, limit], and 0 otherwise.
func numberProperty(o amf0.Object, name string, limit float64) float64 {
	f, _ := o.Get(name).(float64)
	if math.IsNaN(f) || f <= 0 || f > limit {
		return 0
	}
	return f
}

// namesCodec reports whether the value names a codec: by number (FLV), by numeric FourCC (E-RTMP)
// or by name (GStreamer, FMLE). Encoders send zero for "none". Zero also means PCM, but nobody
// streams PCM over RTMP.
func namesCodec(codec any) bool {
	switch c := codec.(type) {
	case float64:
		return c > 0
	case string:
		return c != ""
	}
	return false
}

// encoderName returns the encoder's name, truncated for display and logging.
func encoderName(o amf0.Object) string {
	s := o.String("encoder")
	if s == "" {
		s = o.String("videoencoder")
	}
	return truncateName(s)
}

// truncateName truncates s to maxEncoderName bytes, at a rune boundary.
func truncateName(s string) string {
	if len(s) <= maxEncoderName {
		return s
	}
	end := 0
	for n := range s {
		if n > maxEncoderName {
			break
		}
		end = n
	}
	return s[:end]
}
