package remote

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"shoal/ingest"
	"shoal/ingest/icecast"
	"shoal/ingest/mpegts"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	maxQueuedSegments = 16
	// maxSegmentFrames allows for a minute of video at 120 frames per second, with audio.
	maxSegmentFrames   = 12_000
	maxConversionDelay = 1500 * time.Millisecond
	mpegClockRate      = 90_000

	// Values of hlsReader.readTime.
	readAtOnce, readAtHalfSpeed, readAtDoubleSpeed = 0, 2, 0.5
)

// hlsState is shared by the readers of one stream.
type hlsState struct {
	title     atomic.Pointer[string] // the track title from the remote server's API, if it is Shoal
	mpegClock atomic.Int64           // a recent MPEG timestamp, unwrapped
}

// unwrap extends a 33-bit timestamp to the value that is nearest to the stream's clock.
func (s *hlsState) unwrap(stamp int64) int64 {
	s.mpegClock.CompareAndSwap(0, stamp)
	near := s.mpegClock.Load()
	return near + (stamp-near)<<31>>31 // the shifts sign-extend the 33-bit difference
}

// hlsReader turns each segment of a media playlist into a batch of packets.
type hlsReader struct {
	follower follower
	shared   *hlsState
	queue    *queue

	current *download // nil after an error
	err     error
	events  []event // of the batch in progress
	title   string

	timeZero int64   // the MPEG timestamp of the demuxer's time 0
	readTime float64 // seconds to take for reading a second of MPEG-TS
	initData []byte  // the init segment from which tracks was parsed, or nil
	tracks   map[uint32]*mp4Track
}

func newHLSReader(s *Source, selector *selector, index, count int, shared *hlsState) *hlsReader {
	return &hlsReader{
		follower: follower{source: s, cursor: &s.cursors[index], index: index, count: count, selector: selector},
		shared:   shared, queue: newQueue(maxQueuedSegments),
	}
}

func (r *hlsReader) output() *queue { return r.queue }

func (r *hlsReader) read(ctx context.Context) (err error) {
	defer func() {
		if recover() != nil { // the MP4 library does not check every length
			err = fail(reasonFormat, "a segment is malformed")
		}
	}()
	for r.advance(ctx); r.err == nil; {
		switch d := r.current; {
		case d.isTS:
			err = r.readTS(ctx)
		case d.initData != nil:
			err = r.readMP4(ctx)
		default:
			err = r.readPackedAudio(ctx)
		}
		if err != nil {
			return formatError(err)
		}
	}
	_ = r.queue.put(ctx, batch{events: r.events}) // the frames that the demuxer held back
	return r.err
}

// advance queues the current segment's events and waits for the next segment. It stores the segment
// in r.current, or the failure in r.err. It also enlarges the queue to suit the segment's size, and
// adds an event if the track title has changed. A title from the server's API takes precedence over
// an ID3 tag, and an ID3 tag over the playlist's title.
func (r *hlsReader) advance(ctx context.Context) {
	if r.current != nil {
		// Remember the segment as read only now that it has been demuxed without an error.
		r.follower.seen.add(r.current.data)
		// put fails only if ctx has ended, which follower.next reports below.
		_ = r.queue.put(ctx, batch{events: r.events, schedule: r.current.schedule})
		r.events = make([]event, 0, len(r.events)+len(r.events)/8)
	}
	r.current, r.err = r.follower.next(ctx)
	if r.err != nil {
		return
	}
	r.follower.source.client.memory.setPlaying()
	r.queue.grow(queueSize(int64(cap(r.current.data))))
	title := r.title
	tag := parseID3(findID3(r.current))
	if raw := cmp.Or(tag.title, playlistTitle(r.current.title)); raw != "" {
		title = cleanTitle(raw)
	}
	if fromAPI := r.shared.title.Load(); fromAPI != nil {
		title = *fromAPI
	}
	if title != r.title {
		r.title = title
		r.events = append(r.events, event{title: &title})
	}
}

// readTS reads MPEG-TS segments up to the next discontinuity. They share a demuxer, because frames
// may continue from one segment to the next.
func (r *hlsReader) readTS(ctx context.Context) error {
	r.initData = nil
	segments := &tsSegments{hls: r, rest: r.current.media}
	// An init segment that starts with the same sync byte is MPEG-TS too, and holds the program tables.
	if bytes.HasPrefix(r.current.initData, segments.rest[:1]) {
		segments.prefix = r.current.initData
	}
	input := readerFunc(func(p []byte) (int, error) { return segments.read(ctx, p) })
	return mpegts.Demux(ctx, input, r, r.follower.source.opts.Converter)
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// tsSegments joins consecutive MPEG-TS segments into one byte stream.
type tsSegments struct {
	hls    *hlsReader
	prefix []byte // to be read before rest
	rest   []byte // the unread part of the current segment
	done   bool   // no further segment continues this byte stream
}

func (s *tsSegments) read(ctx context.Context, p []byte) (int, error) {
	if len(s.rest) == 0 && !s.done {
		s.nextSegment(ctx)
	}
	if n := copy(p, s.prefix); n > 0 {
		s.prefix = s.prefix[n:]
		return n, nil
	}
	if s.done {
		return 0, io.EOF
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	// Slow down for the audio converter (see Packet), in proportion to the share of the segment
	// that was just read.
	if r := s.hls; r.readTime > 0 {
		delay := r.readTime * float64(r.current.duration) * float64(n) / float64(len(r.current.data))
		_ = retry.Sleep(ctx, time.Duration(delay))
	}
	return n, nil
}

func (s *tsSegments) nextSegment(ctx context.Context) {
	r := s.hls
	// Some servers cut segments in the middle of a transport packet. tail is the incomplete packet
	// at the end of this segment, and the next segment's head completes it. It is copied because
	// the next download reuses the buffer.
	tail := bytes.Clone(r.current.tail)
	r.advance(ctx)
	if r.err != nil {
		s.done = true
		return
	}
	if r.current.discontinuity || !r.current.isTS {
		s.done = true
		return
	}
	s.prefix = joinPacket(tail, r.current.head)
	s.rest = r.current.media
}

// readPackedAudio reads a segment of MP3 or ADTS frames (RFC 8216, section 3.4).
func (r *hlsReader) readPackedAudio(ctx context.Context) error {
	r.initData = nil
	if tag := parseID3(r.current.data); tag.hasTimestamp {
		r.SetOrigin(tag.timestamp)
	}
	r.Announce(ingest.Announcement{Audio: true})
	audioBytes := 0
	err := icecast.Demux(ctx, bytes.NewReader(r.current.media), icecast.DemuxOptions{
		Packet: r.Packet, SetTitle: func(string) {}, Converter: r.follower.source.opts.Converter,
		// This skips nothing. It only counts the audio, for the checks below.
		Skip: func(frame []byte) bool {
			audioBytes += len(frame)
			return false
		},
	})
	if err != nil && audioBytes > 0 {
		return err
	}
	// Other containers can hold some audio frames too, so most of the segment must be audio.
	if audioBytes <= len(r.current.media)/2 {
		return fail(reasonFormat, "a segment is not MPEG-TS, fragmented MP4, AAC or MP3")
	}
	r.timeZero += r.current.duration.Microseconds() * mpegClockRate / 1e6 // in case the next has no timestamp
	r.advance(ctx)
	return nil
}

// readMP4 reads a fragmented MP4 segment and advances to the next segment. If the init segment has
// changed, it first declares and announces the tracks.
func (r *hlsReader) readMP4(ctx context.Context) (err error) {
	if !bytes.Equal(r.current.initData, r.initData) {
		if r.tracks, err = parseInit(r.current.initData); err != nil {
			return err
		}
		r.initData = r.current.initData
		var a ingest.Announcement
		for _, t := range r.tracks {
			kind := t.codec.Kind()
			a.Video, a.Audio = a.Video || kind == media.Video, a.Audio || kind == media.Audio
			err = cmp.Or(err, r.add(ingest.Packet{Kind: kind, Codec: t.codec, Timescale: t.timescale}))
		}
		r.Announce(a)
	}
	err = cmp.Or(err, parseFragments(r.current.media, r.tracks, r.add))
	if err == nil {
		r.advance(ctx)
	}
	return err
}

var _ mpegts.OriginSink = (*hlsReader)(nil)

// SetOrigin records the MPEG timestamp of the demuxer's time 0. Packet adds it again, because the
// remote server's own timestamps align separate audio with the video.
func (r *hlsReader) SetOrigin(stamp int64) { r.timeZero = r.shared.unwrap(stamp) }

// Announce implements mpegts.Sink.
func (r *hlsReader) Announce(a ingest.Announcement) {
	// A second playlist always provides audio. Only the reader of the main playlist (index 0)
	// announces the tracks.
	a.Audio = a.Audio || r.follower.count > 1
	if r.follower.index == 0 && len(r.events) < maxSegmentFrames {
		r.events = append(r.events, event{announcement: &a})
	}
}

// Packet implements mpegts.Sink. It converts a packet's timestamps to the remote server's 90 kHz
// clock and adds the packet to the batch. For audio, it also sets how fast readTS may read.
func (r *hlsReader) Packet(p ingest.Packet) error {
	// The demuxer's audio converter drops what comes in a burst, so readTS must slow down for it: to
	// half of real time while the converter starts or lags, and otherwise to twice real time.
	switch {
	case p.Kind != media.Audio:
	case p.Timescale == mpegClockRate: // not converted
		r.readTime = readAtOnce
	case p.Codec != nil || p.Delay > maxConversionDelay: // the converter declares its codec when it starts
		r.readTime = readAtHalfSpeed
	default:
		r.readTime = readAtDoubleSpeed
	}
	if rate := int64(p.Timescale); rate != 0 {
		p.Timescale = mpegClockRate
		p.DTS = r.timeZero + p.DTS*mpegClockRate/rate
		p.PTS = r.timeZero + p.PTS*mpegClockRate/rate
		r.shared.mpegClock.Store(p.DTS)
	}
	return r.add(p)
}

// add puts a packet into the batch in order of time. Segments often hold all of their video first.
func (r *hlsReader) add(p ingest.Packet) error {
	hasSeparateAudio, isAudioPlaylist := r.follower.count > 1, r.follower.index > 0
	if hasSeparateAudio && (p.Kind == media.Audio) != isAudioPlaylist {
		return nil // the other playlist provides this track
	}
	if len(r.events) >= maxSegmentFrames {
		return errTooManyFrames
	}
	e, i := packetEvent(p), len(r.events)
	// Move a frame in front of the other track's frames that have a later time.
	isLaterFrame := func(other *event) bool {
		return other.isFrame() && other.packet.Kind != p.Kind && other.millis > e.millis
	}
	for e.isFrame() && i > 0 && isLaterFrame(&r.events[i-1]) {
		i--
	}
	r.events = slices.Insert(r.events, i, e)
	return nil
}

var errTooManyFrames = fail(reasonTooLarge, "a segment has more than %d frames", maxSegmentFrames)
