package restream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"shoal/internal/media/codec"
	"shoal/internal/media/poster"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

const (
	cardTimeout   = time.Minute
	maxCardPixels = 4096 * 2304
	maxCardBytes  = 4 << 20
)

// cardSpec describes a card: a still that shows a break's message. The zero value means no card.
type cardSpec struct {
	message       string
	width, height int
	frameCount    int // from one keyframe to the next
}

// encodedCard is the result for a cardSpec. Its still is nil if the card could not be encoded.
type encodedCard struct {
	spec  cardSpec
	still *still
}

// card encodes a card, or returns nil if that fails. A node encodes one card at a time and keeps the
// latest, so that a stream's targets share it.
func (f *Forwarder) card(ctx context.Context, spec cardSpec) *still {
	// The channel holds one value, so receiving it also acts as a lock that ctx can interrupt.
	var latest encodedCard
	select {
	case latest = <-f.latestCard:
		defer func() { f.latestCard <- latest }()
	case <-ctx.Done():
		return nil
	}
	if latest.spec != spec || latest.still == nil {
		s, err := encodeCard(ctx, f.opts.Sandbox, spec)
		if err != nil && ctx.Err() == nil && !errors.Is(err, ffmpeg.ErrNotInstalled) {
			f.opts.Log.Warn("cannot show the break's message to a restream target", "error", err)
		}
		latest = encodedCard{spec: spec, still: s}
	}
	return latest.still
}

// encodeCard draws the message itself, so ffmpeg never sees the text and needs no font.
func encodeCard(ctx context.Context, box *sandbox.Sandbox, spec cardSpec) (*still, error) {
	if spec.width*spec.height > maxCardPixels {
		return nil, errors.New("the video is larger than 4K")
	}
	img, err := poster.Notice(spec.message)
	if err != nil {
		return nil, err
	}
	input := make(chan []byte, 1)
	input <- img.Pix
	close(input)
	ctx, cancel := context.WithTimeout(ctx, cardTimeout)
	defer cancel()
	var units h264.AnnexB
	err = ffmpeg.Run(ctx, box, ffmpeg.Command{
		Args: strings.Fields(fmt.Sprintf("-f rawvideo -pix_fmt rgba -s %dx%d -i pipe:0 -filter_threads 1 "+
			"-vf scale=%[3]d:%[4]d:force_original_aspect_ratio=decrease,pad=%[3]d:%[4]d:-1:-1,setsar=1,format=yuv420p "+
			"-c:v libx264 -preset superfast -tune zerolatency -threads 1 -qp 24 -f h264 pipe:1",
			img.Rect.Dx(), img.Rect.Dy(), spec.width, spec.height)),
		Limits: sandbox.Limits{Memory: 1 << 30, Time: cardTimeout},
		Input:  input,
		Output: func(r io.Reader) error {
			data, err := io.ReadAll(io.LimitReader(r, maxCardBytes))
			return errors.Join(err, units.Unmarshal(data))
		},
	})
	if err != nil {
		return nil, err
	}
	byType := map[h264.NALUType][][]byte{}
	for _, unit := range units {
		kind := h264.NALUType(unit[0] & 31) // the low five bits of a NAL unit's header
		byType[kind] = append(byType[kind], unit)
	}
	c, err := codec.H264FromParameterSets(byType[h264.NALUTypeSPS], byType[h264.NALUTypePPS])
	if err != nil {
		return nil, err
	}
	keyframe, err := h264.AVCC(byType[h264.NALUTypeIDR]).Marshal()
	if err != nil {
		return nil, err
	}
	return newStill(c, keyframe, spec.frameCount), nil
}
