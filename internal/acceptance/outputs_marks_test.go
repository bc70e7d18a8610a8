//go:build linux

package acceptance

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	_ "image/jpeg" // thumbnails
	"image/png"
	"iter"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
)

// A mark identifies one part of a subject's content, wherever it appears.
type mark string

// The marks of media. Each frame has a watermark, and its embedded captions have the same number.
const (
	earlyMedia mark = "media"       // sent until the withdrawal had to be active
	laterMedia mark = "later media" // sent after that
)

// The marks of pictures, which are found by their color after decoding.
const (
	framePicture  mark = "picture of the media"
	posterPicture mark = "uploaded thumbnail"
	avatarPicture mark = "avatar"
)

var pictureColors = map[mark]color.RGBA{
	framePicture:  {R: 255, B: 255, A: 255},
	posterPicture: {G: 255, A: 255},
	avatarPicture: {R: 255, G: 255, A: 255},
}

// The marks of texts. See subject.word.
const (
	titleText       mark = "title"
	descriptionText mark = "description"
	captionsText    mark = "captions"
	commentText     mark = "comment"
	speakerText     mark = "speaker"
	playlistText    mark = "playlist"
	channelText     mark = "channel"
	accountText     mark = "account"
	emailText       mark = "email"
	siteText        mark = "site"
	languageText    mark = "language"
)

// The marks of an interpreter, which are texts in their packets.
const (
	earlyVoice mark = "voice"
	laterVoice mark = "latervoice"
)

var textMarks = []mark{
	earlyVoice, laterVoice, languageText,
	titleText, descriptionText, captionsText, commentText, speakerText, playlistText, channelText, accountText, emailText, siteText,
}

// The watermarks, which are also indexes of privacyRun.broadcasts.
const (
	harmlessID = iota
	earlyID
	laterID
)

var mediaMarks = map[uint32]mark{earlyID: earlyMedia, laterID: laterMedia}

// word returns the text that stands for one of the subject's marks. It is a valid name anywhere.
func (s *subject) word(m mark) string { return fmt.Sprintf("zq%03d%s", s.number, m) }

// textMarksIn returns the subject's marks that occur in a text.
func (s *subject) textMarksIn(text []byte) (found []mark) {
	for _, m := range textMarks {
		if bytes.Contains(text, []byte(s.word(m))) {
			found = append(found, m)
		}
	}
	return found
}

// marksIn returns the marks in a file that belongs to the subject, whatever its format.
func (s *subject) marksIn(data []byte) []mark {
	found := s.textMarksIn(data)
	c := &probeClient{privacyRun: s.run}
	found = append(found, broadcastMarks(c.watermarks(data))...)
	found = append(found, broadcastMarks(c.captionMarks(data))...)
	picture, _, err := image.Decode(bytes.NewReader(data))
	if err != nil {
		return found // it is not a picture
	}
	return append(found, pictureMarks(picture)...)
}

func broadcastMarks(broadcasts []*modelBroadcast) (found []mark) {
	for _, b := range broadcasts {
		if m, ok := mediaMarks[b.id]; ok {
			found = append(found, m)
		}
	}
	return found
}

// pictureMarks returns the marks whose color appears on a grid over the picture, so that a mark is
// also found behind a message or between black bars.
func pictureMarks(picture image.Image) (found []mark) {
	const gridSize = 8
	bounds := picture.Bounds()
	for m, want := range pictureColors {
		for i := range gridSize * gridSize {
			x := bounds.Min.X + bounds.Dx()*(i%gridSize)/gridSize
			y := bounds.Min.Y + bounds.Dy()*(i/gridSize)/gridSize
			if isSimilarColor(picture.At(x, y), want) {
				found = append(found, m)
				break
			}
		}
	}
	return found
}

func isSimilarColor(a color.Color, b color.RGBA) bool {
	const tolerance = 48 // lossy coding, and the wrong color matrix
	isClose := func(x, y uint8) bool { return max(x, y)-min(x, y) <= tolerance }
	c := color.RGBAModel.Convert(a).(color.RGBA)
	return isClose(c.R, b.R) && isClose(c.G, b.G) && isClose(c.B, b.B)
}

// markedImage returns a PNG file.
func markedImage(t *testing.T, fill color.Color) []byte {
	picture := image.NewRGBA(image.Rect(0, 0, 160, 90))
	draw.Draw(picture, picture.Bounds(), image.NewUniform(fill), image.Point{}, draw.Src)
	var file bytes.Buffer
	assert.NoError(t, png.Encode(&file, picture))
	return file.Bytes()
}

// plainClip returns video of one color with silence. It has few frames, so that many streams can run
// at once.
func plainClip(t *testing.T, colorName, size string) *encoder.Clip {
	file := encodeFile(t, "plain.flv", nil, "-f lavfi -i color="+colorName+":size="+size+":rate=5 -f lavfi -i anullsrc=r=16000:cl=mono "+
		"-t 8 -c:v libx264 -pix_fmt yuv420p -g 5 -bf 0 -c:a aac -b:a 8k")
	return loadClip(t, file)
}

func loadClip(t *testing.T, flv []byte) *encoder.Clip {
	c, err := encoder.LoadFLV(bytes.NewReader(flv))
	assert.NoError(t, err)
	return c
}

// markedSource returns an endless stream with two qualities and captions, as mediaProbes expect.
func markedSource(t *testing.T, id uint32) iter.Seq[encoder.Packet] {
	colorName := "magenta"
	if id == harmlessID {
		colorName = "gray"
	}
	main := withCEA608(watermarked(plainClip(t, colorName, "320x180"), id), func(pts int64) string {
		const carriageReturn = "\x14\x2d"
		if pts%1000 >= 200 {
			return ""
		}
		return fmt.Sprintf("%smark%04d. %s", rollUp608, id, carriageReturn)
	})
	return withTrack(main, watermarked(plainClip(t, colorName, "160x90"), id), 1, 0)
}

// recordingSource quickly sends marked media of the given length and then harmless media, and sets
// isComplete. It continues with harmless media in real time.
func recordingSource(t *testing.T, length time.Duration, isComplete *atomic.Bool) iter.Seq[encoder.Packet] {
	const speed = 12
	marked, harmless := markedSource(t, earlyID), markedSource(t, harmlessID)
	return func(yield func(encoder.Packet) bool) {
		var isHarmless atomic.Bool
		for p := range switchSource(marked, harmless, &isHarmless) {
			isHarmless.Store(p.Time >= length.Milliseconds())
			isComplete.Store(p.Due > length+harmlessLength)
			p.Due -= min(p.Due, length+harmlessLength) * (speed - 1) / speed
			if !yield(p) {
				return
			}
		}
	}
}

// harmlessLength is the least length of the harmless end of a replay.
const harmlessLength = 12 * time.Second
