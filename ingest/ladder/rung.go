package ladder

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"

	"shoal/ingest"
	"shoal/ingest/flv"
	"shoal/internal/media"
	"shoal/internal/sys/ffmpeg"
)

// ptsBias, in seconds, is added to presentation times before they go to ffmpeg, and is subtracted
// afterwards. Without it, ffmpeg would shift the timestamps of a stream with negative composition
// offsets.
const ptsBias = 1

// rung is one running transcode to a lower quality. It sends the source's frames to a worker and
// receives the scaled frames.
type rung struct {
	source  *videoRun
	queue   *frameQueue
	conn    net.Conn
	request request
	trackID int // for ingest.Packet

	frameCount atomic.Int64 // frames received from the worker
	lastPTS    atomic.Int64 // PTS of the last one, in the source's ticks since source.origin
}

// newRequest returns the encoding parameters for a rung whose shorter side is size pixels.
func newRequest(source *videoRun, size int) request {
	t := source.track
	shortSide := min(t.Width, t.Height)
	scale := float64(size) / float64(shortSide)
	even := func(n int) int { return 2 * int(math.Round(float64(n)*scale/2)) }
	frameRate := int(cmp.Or(t.FrameRate, 30))
	// Parallel lets ffmpeg decode with several threads, which only a large and fast source needs.
	r := request{
		Width: even(t.Width), Height: even(t.Height), BitRate: ffmpeg.BitRate(size, frameRate),
		Parallel: shortSide >= 720 && frameRate >= 20,
	}
	// A rung is useful only if its bit rate is clearly below the source's. Cap it at the source's
	// rate, scaled down for the smaller frame, but keep at least a quarter of the usual rate.
	if rate, _ := source.bitRate(); rate > 0 {
		scaledRate := int(float64(rate) * math.Pow(scale, 1.5))
		r.BitRate = min(r.BitRate, max(scaledRate, r.BitRate/4))
	}
	return r
}

// transcode runs a rung until it fails or the source's videoRun ends. If the videoRun ends, it
// returns errRestart.
func (l *Ladder) transcode(ctx context.Context, source *videoRun, size int, status Status) error {
	request := newRequest(source, size)
	const trackIDBase = 1000 // above the indexes of the encoder's own tracks
	r := &rung{source: source, queue: source.subscribe(), request: request, trackID: trackIDBase + size}
	defer source.unsubscribe(r.queue)
	worker, err := l.assignWorker(ctx, request)
	if err != nil {
		return err
	}
	r.conn = worker.conn

	runCtx, stop := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { stop(r.receive(runCtx, status)) })
	wg.Go(func() {
		if err := r.send(runCtx); err != nil {
			stop(err)
		}
	})
	stop(r.watch(runCtx, l.limits, size))
	_ = r.conn.Close()
	wg.Wait()
	select {
	case <-source.ending: // the session is over, so the rung has not failed
		return errRestart
	default:
	}
	select {
	case source.tap.output <- ingest.Packet{Kind: media.Video, Track: r.trackID, End: true}:
	default: // no room for the end marker, but the stream also drops a rendition that gets no frames
	}
	// If the rung has really failed, avoid its node for a while when workers are chosen.
	err = context.Cause(runCtx)
	if !errors.Is(err, errRestart) && ctx.Err() == nil {
		l.markFailed(worker.node)
	}
	return err
}

// send writes the source's frames to the worker. It ignores write errors, because receive also
// notices a broken connection and may still read the worker's reason.
func (r *rung) send(ctx context.Context) error {
	track := &r.source.track
	type boxes interface{ Marshal(io.WriteSeeker) error }
	write := func(box boxes) error {
		var b seekablebuffer.Buffer
		if err := box.Marshal(&b); err != nil {
			return err
		}
		_ = writeMessage(r.conn, msgInput, b.Bytes())
		return nil
	}
	err := write(&fmp4.Init{Tracks: []*fmp4.InitTrack{{ID: 1, TimeScale: track.Timescale, Codec: track.Codec.SampleEntry()}}})
	for sequence := uint32(1); err == nil; sequence++ {
		select {
		case u, ok := <-r.queue.units:
			if !ok { // the queue is closed when it overflows
				return ErrOverloaded
			}
			sample := &fmp4.Sample{
				Duration:        uint32(u.Duration),
				PTSOffset:       int32(u.PTS - u.DTS + ptsBias*int64(track.Timescale)),
				IsNonSyncSample: !u.Independent(),
				Payload:         u.Payload,
			}
			chunk := &fmp4.PartTrack{ID: 1, BaseTime: uint64(u.DTS), Samples: []*fmp4.Sample{sample}}
			err = write(&fmp4.Part{SequenceNumber: sequence, Tracks: []*fmp4.PartTrack{chunk}})
		case <-r.source.ending: // no more frames will be queued, but the queued ones are still sent
			if len(r.queue.units) == 0 {
				_ = writeMessage(r.conn, msgInput) // an empty message ends the input
				return nil
			}
		case <-ctx.Done():
			return nil
		}
	}
	return err
}

// receive passes the worker's frames to the session.
func (r *rung) receive(ctx context.Context, status Status) error {
	var parser flv.Parser
	in, timescale := bufio.NewReader(r.conn), r.source.track.Timescale
	for {
		body, err := readMessage(in, msgFrame)
		if _, reported := errors.AsType[workerError](err); reported {
			return err
		} else if err != nil {
			return fmt.Errorf("lost the transcoding node: %w", err)
		}
		// The message is a 4-byte timestamp in milliseconds, followed by the body of an FLV video tag.
		p, ok, err := parser.Video(body[4:], binary.BigEndian.Uint32(body), time.Now())
		if err != nil {
			return fmt.Errorf("read transcoded video: %w", err)
		} else if !ok {
			continue
		}
		_, lastSourceDTS := r.source.progress(r.queue)
		// Remove ptsBias, and convert FLV's milliseconds to ticks of the source's track.
		sourceMillis := lastSourceDTS * 1000 / int64(timescale)
		millis := unwrapFLVTime(p.Time-ptsBias*1000, sourceMillis)
		pts := millis * int64(timescale) / 1000
		p.Track, p.Timescale = r.trackID, timescale
		// pts counts from the start of the videoRun. Adding origin puts it on the encoder's clock.
		p.DTS = r.source.origin + pts
		p.PTS = p.DTS
		if isFrame := p.Codec == nil; isFrame {
			r.lastPTS.Store(pts)
			if r.frameCount.Add(1) == 1 {
				status.Running()
			}
		}
		r.source.emit(ctx, p)
	}
}

// unwrapFLVTime restores a full timestamp from t. ffmpeg's FLV muxer keeps only the low 31 bits, so
// the result is the value with those bits that is closest to the reference time, near.
func unwrapFLVTime(t uint32, near int64) int64 {
	difference := int32((t-uint32(near))<<1) >> 1 // the shifts sign-extend its 31 bits
	return near + int64(difference)
}

// watch monitors the rung, and returns the reason when it must end or restart.
func (r *rung) watch(ctx context.Context, limits rungLimits, size int) error {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	_, measured := r.source.bitRate()
	m := newMonitor(limits, time.Now())
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-r.source.done: // the videoRun has been replaced or closed
			return errRestart
		case now := <-ticker.C:
			sent, lastSourceDTS := r.source.progress(r.queue)
			// lag is the media time between the last frame queued for the worker and the last one
			// received.
			lag := media.TicksToDuration(lastSourceDTS-r.lastPTS.Load(), r.source.track.Timescale)
			if err := m.check(now, sent, int(r.frameCount.Load()), lag); err != nil {
				return err
			}
		}
		// The rung started before the source's bit rate was known. Restart it if the measured rate
		// calls for a much lower target.
		if !measured {
			_, measured = r.source.bitRate()
			if measured && newRequest(r.source, size).BitRate < r.request.BitRate*2/3 {
				return errRestart
			}
		}
	}
}
