package uploads

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestDetectFormat(t *testing.T) {
	t.Parallel()
	ts := "G\x40\x11\x10" + strings.Repeat("\xff", 184)
	for head, want := range map[string]string{
		"\x00\x00\x00\x20ftypisom":                             "mov",
		"\x00\x00\x00\x01mdat\x00\x00\x00\x00":                 "mov",
		"\x00\x00\x00\x02ftypisom":                             "",
		"\x1a\x45\xdf\xa3aaaaaaaaaaaa":                         "matroska",
		"OggS\x00\x02aaaaaaaaa":                                "ogg",
		"ID3\x04aaaaaaaaaaaaa":                                 "mp3",
		"\xff\xfb\x90\x64aaaaaaaaaaa":                          "mp3",
		"\xff\xf1\x50\x80aaaaaaaaaaa":                          "aac",
		"RIFF\x10\x00\x00\x00AVI LIST":                         "avi",
		"RIFF\x10\x00\x00\x00WAVEfmt ":                         "wav",
		"RIFF\x10\x00\x00\x00WEBPVP8 ":                         "",
		"fLaC\x00\x00\x00\x22aaaaaaaa":                         "flac",
		"FLV\x01\x05\x00\x00\x00\x09aaaa":                      "flv",
		ts + ts:                                                "mpegts",
		"\x00\x00\x00\x00" + ts + "time" + ts:                  "mpegts",
		ts + "no sync" + ts:                                    "",
		"Good evening. " + strings.Repeat("It is quiet. ", 20): "",
		"#EXTM3U\n#EXTINF:1,":                                  "",
		"ffconcat version 1.0":                                 "",
		"ID3":                                                  "",
	} {
		if got := detectFormat([]byte(head)); got != want {
			t.Errorf("%q is %q; want %q", head, got, want)
		}
	}
}

// TestCopyOrTranscode checks which tracks are copied and which are transcoded.
func TestCopyOrTranscode(t *testing.T) {
	t.Parallel()
	const h264 = `{"index":0,"codec_type":"video","codec_name":"h264","profile":"High","pix_fmt":"yuv420p","width":1920,"height":1080`
	const aac = `,{"index":1,"codec_type":"audio","codec_name":"aac","profile":"LC","channels":2,"sample_rate":"48000"}`
	for name, tc := range map[string]struct {
		streams, duration string
		video, audio      string // "" for none
		refused           bool
	}{
		"copied":            {h264 + `}` + aac, "60.5", "copy", "copy", false},
		"phone":             {h264 + `,"side_data_list":[{"rotation":-90}]}` + aac, "60", "libx264", "copy", false},
		"old phone":         {h264 + `,"tags":{"rotate":"90"}}` + aac, "60", "libx264", "copy", false},
		"cut short":         {h264 + `}],"packets":[{"stream_index":0,"flags":"KD"}`, "60", "libx264", "", false},
		"non-square pixels": {h264 + `,"sample_aspect_ratio":"16:11"}`, "60", "libx264", "", false},
		"ten bits":          {strings.Replace(h264, `"High"`, `"High 10"`, 1) + `}`, "60", "libx264", "", false},
		"WebM":              {`{"codec_type":"video","codec_name":"vp9","width":640,"height":360},{"index":1,"codec_type":"audio","codec_name":"opus"}`, "60", "libx264", "aac", false},
		"a song":            {`{"codec_type":"video","codec_name":"mjpeg","disposition":{"attached_pic":1}},{"index":1,"codec_type":"audio","codec_name":"mp3"}`, "60", "", "aac", false},
		"too long":          {h264 + `}`, "86401", "", "", true},
		"too large":         {`{"codec_type":"video","codec_name":"vp9","width":16384,"height":16384}`, "1", "", "", true},
		"subtitles only":    {`{"codec_type":"subtitle","codec_name":"subrip"}`, "1", "", "", true},
	} {
		var s probeResult
		err := json.Unmarshal([]byte(`{"streams":[`+strings.Replace(tc.streams+"]", "]]", "]", 1)+`,"format":{"duration":"`+tc.duration+`"}}`), &s)
		assert.NoError(t, err)
		args, copied, err := s.ffmpegArgs("mov")
		if known := badFileError(""); errors.As(err, &known) != tc.refused {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil && (s.lane() == laneNoVideo) == (tc.video == "libx264") {
			t.Errorf("%s waits in lane %d", name, s.lane())
		}
		of := func(option string) string {
			if i := slices.Index(args, option); i >= 0 {
				return args[i+1]
			}
			return ""
		}
		if of("-c:v") != tc.video || of("-c:a") != tc.audio || copied != (tc.video == "copy" || tc.audio == "copy") {
			t.Errorf("%s: %v", name, args)
		}
		s.transcodeAll = true
		if forced, copied, _ := s.ffmpegArgs("mov"); slices.Contains(forced, "copy") || copied {
			t.Errorf("%s, forced transcode: %v", name, forced)
		}
	}
}

func TestLosesTrack(t *testing.T) {
	const (
		video = `{"codec_type":"video","codec_name":"h264"}`
		audio = `{"codec_type":"audio","codec_name":"aac"}`
	)
	for streams, want := range map[string]bool{
		video + "," + audio:                    false,
		video + "," + audio + "," + audio:      true,
		video + "," + video:                    true,
		video + `,{"codec_type":"audio"}`:      true, // an unknown codec
		video + `,{"codec_type":"subtitle"}`:   true,
		video + `,{"codec_type":"data"}`:       false, // such as a timecode
		video + `,{"codec_type":"attachment"}`: false,
		audio + `,{"codec_type":"video","codec_name":"png","disposition":{"attached_pic":1}}`: false,
	} {
		var r probeResult
		if err := json.Unmarshal([]byte(`{"streams":[`+streams+`]}`), &r); err != nil || r.losesTrack() != want {
			t.Errorf("%s: got %v, %v; want %v", streams, !want, err, want)
		}
	}
}
