//go:build linux

//shoal:test studio

package acceptance

import (
	"bytes"
	"encoding/binary"
	"image/jpeg"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// withEdit replaces the edit list of every track of an MP4 written by ffmpeg. All media
// timescales must be 48,000.
func withEdit(mp4 []byte, startSeconds, seconds uint32) []byte {
	mp4 = bytes.Clone(mp4)
	for _, box := range bytes.Split(mp4, []byte("elst"))[1:] {
		binary.BigEndian.PutUint32(box[8:], seconds*1000)
		binary.BigEndian.PutUint32(box[12:], startSeconds*48000)
	}
	return mp4
}

// TestUploadContent checks that viewers get what a desktop player shows of the uploaded file.
func TestUploadContent(t *testing.T) {
	parallelHeavy(t, 10*time.Second)
	h := newSite(t, node.Options{})
	upload := func(name string, file []byte, state int) video {
		t.Helper()
		_, text := h.uploadRange(h.beginUpload(name, len(file)), file, 0, len(file))
		return h.awaitProcessed(h.createdVideo(text).UUID, state)
	}
	extract := func(v video, args string) []byte {
		t.Helper()
		return encodeFile(t, "out", nil, "-i "+strings.Replace(v.StreamingPlaylists[0].PlaylistURL, "-master", "-main", 1)+" "+args)
	}
	const pcm = "-ac 1 -ar 8000 -f u8"
	audible := func(samples []byte) bool { return slices.Max(samples) > 132 }

	beeps := encodeFile(t, "beeps.mp4", nil, pictures+sound+x264+
		"-af volume=0:enable='between(t,0.8,3.2)' -c:a aac -video_track_timescale 48000 -movflags faststart")
	if got := extract(upload("trimmed", withEdit(beeps, 1, 2), published), pcm); audible(got) || len(got)/2000 != 8 {
		t.Errorf("trimmed to 2 s of silence: got %d ms with peak %d", len(got)/8, slices.Max(got))
	}
	if got := extract(upload("end trimmed", withEdit(beeps, 0, 1), published), "-s 2x2 -pix_fmt gray -f rawvideo"); len(got)/4 > 27 {
		t.Errorf("trimmed to 25 frames: got %d", len(got)/4)
	}

	tracks := encodeFile(t, "tracks.mkv", nil, "-f lavfi -i anullsrc "+sound+"-t 1 -map 0 -map 1 -c:a aac -disposition:0 0 -disposition:1 default")
	if !audible(extract(upload("two tracks", tracks, published), pcm)) {
		t.Error("the default audio track was not used")
	}

	open := encodeFile(t, "open.mkv", nil, pictures+x264+"-bf 2 -x264-params open-gop=1")
	if got := extract(upload("open GOP", open, published), "-c:v copy -bsf:v filter_units=pass_types=5 -f framecrc"); bytes.Count(got, []byte("\n0,")) != 2 {
		t.Errorf("open GOP: want 2 IDR frames, got\n%s", got)
	}

	flac := encodeFile(t, "song.flac", nil, "-f lavfi -i sine=d=3 -f lavfi -i color=red:s=64x64:d=0.04 -map 0 -map 1 -c:v png -disposition:v attached_pic")
	song := upload("ID3 and cover", append([]byte("ID3\x04\x00\x00\x00\x00\x00\x01\x00"), flac...), published)
	var about struct{ ThumbnailPath string }
	h.mustCall(http.MethodGet, "/api/v1/videos/"+song.UUID, nil, &about)
	_, body, err := h.node.Get(waitContext(t), h.node.URL(about.ThumbnailPath))
	assert.NoError(t, err)
	thumbnail, err := jpeg.Decode(bytes.NewReader(body))
	assert.NoError(t, err)
	if r, g, _, _ := thumbnail.At(140, 78).RGBA(); r < 0xe000 || g > 0x2000 || song.Duration != 3 {
		t.Errorf("want 3 s with a red cover, got %d s and %v", song.Duration, thumbnail.At(140, 78))
	}

	clear(beeps[len(beeps)/2:])
	for name, file := range map[string][]byte{"half a FLAC": flac[:len(flac)/2], "zero-filled MP4": beeps} {
		if v := upload(name, file, processingFailed); !strings.Contains(v.Shoal.Unmade, "incomplete") {
			t.Errorf("%s: failure message = %q", name, v.Shoal.Unmade)
		}
	}
}
