package fallback

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
)

// maxLag limits how far the sender catches up after a slow read, because a larger burst would
// exceed bit rate limits. maxAudioLag, the limit for audio-only broadcasts, is higher. Audio stays
// far below the bit rate limits, and listeners need all of the delayed audio to refill their
// buffers.
const maxLag, maxAudioLag = 2 * time.Second, 5 * time.Second

var errNoTracks = errors.New("the video has no usable track")

// sender sends fragmented MP4 to an ingest session, in real time and on a continuous clock. Its
// input is a series of runs: stretches of a recording that each have their own init segment and
// clock.
type sender struct {
	open      func(show bool) (ingest.Session, error)
	deficit   func() time.Duration // how much audio listeners have missed; may be nil
	audioOnly bool
	format    audioFormat // to which playSpan converts the audio, if audioOnly
	resampler resampler   // converts a video's AAC to the broadcast's; unused if audioOnly
	gain      float64     // in dB; sendChunk applies it to MP3, and ffmpeg to other formats
	show      string      // ID of the radio show that the next media belongs to, or "" for music

	session   ingest.Session // nil until there is something to send
	inShow    string         // the value of show when the session was opened; see connect
	err       error          // why the session has ended
	startTime time.Time      // when time 0 of the session is due
	end       time.Duration  // end time of the media sent so far

	tracks      map[int]track // tracks of the current run
	offsetKnown bool          // false until the run's first chunk
	offset      time.Duration // offset from the run's clock to the session's
}

type track struct {
	codec     media.Codec
	timescale uint32
}

// begin starts a run with the given init segment.
func (s *sender) begin(ctx context.Context, initSegment []byte) error {
	var init fmp4.Init
	if err := init.Unmarshal(bytes.NewReader(initSegment)); err != nil {
		return fmt.Errorf("parse init segment: %w", err)
	}
	s.tracks, s.offsetKnown = map[int]track{}, false
	var announcement ingest.Announcement
	var audio media.Codec // for the resampler; stays nil if audioOnly, which turns the resampler off
	for _, t := range init.Tracks {
		if s.audioOnly && t.Codec.IsVideo() {
			continue
		}
		c, err := codec.FromSampleEntry(t.Codec)
		if err != nil {
			return err
		}
		s.tracks[t.ID] = track{c, t.TimeScale}
		if !s.audioOnly && !t.Codec.IsVideo() {
			audio = c
		}
		announcement.Video = announcement.Video || t.Codec.IsVideo()
		announcement.Audio = announcement.Audio || !t.Codec.IsVideo()
	}
	if len(s.tracks) == 0 {
		return errNoTracks
	}
	if err := s.connect(announcement); err != nil {
		return err
	}
	if err := s.resampler.begin(ctx, audio, s.session); err != nil {
		return err
	}
	for _, t := range s.tracks {
		s.err = s.declare(t)
		if s.err != nil {
			return s.err
		}
	}
	return nil
}

// connect opens the session, unless it is open. A show gets a session of its own, so that the
// recording can be cut exactly between the show and the music.
func (s *sender) connect(announcement ingest.Announcement) error {
	if s.session != nil && s.inShow == s.show {
		return nil
	}
	s.close()
	isShow := s.show != ""
	s.session, s.err = s.open(isShow)
	if s.err != nil {
		return s.err
	}
	s.inShow = s.show
	// Timestamps continue from the previous session, so set the clock such that s.end is due now.
	s.startTime = time.Now().Add(-s.end)
	if s.audioOnly && s.deficit != nil {
		// Start the clock in the past, so that the audio that listeners have missed is sent at
		// once.
		s.startTime = s.startTime.Add(-s.deficit())
	}
	s.session.Announce(announcement)
	return nil
}

// declare sends a track's codec parameters.
func (s *sender) declare(t track) error {
	c := t.codec
	if s.resampler.converts(t) {
		c = s.resampler.stream.Codec()
	}
	start := ticks(s.end, t.timescale)
	return s.session.Packet(ingest.Packet{Kind: c.Kind(), Codec: c, Timescale: t.timescale, DTS: start, PTS: start, Arrival: time.Now()})
}

// parseSegment splits a segment into its chunks. It returns an error if there are none.
func parseSegment(segment []byte) (parts fmp4.Parts, err error) {
	if err := parts.Unmarshal(segment); err != nil {
		return nil, fmt.Errorf("parse segment: %w", err)
	}
	if len(parts) == 0 {
		return nil, errors.New("a segment has no media")
	}
	return parts, nil
}

// send sends each chunk of a segment when it is due. It returns errStopped as soon as the
// interrupted callback returns true.
func (s *sender) send(ctx context.Context, parts fmp4.Parts, interrupted func() bool) error {
	for _, part := range parts {
		for _, chunk := range part.Tracks {
			t, ok := s.tracks[chunk.ID]
			if !ok {
				continue // a track that begin left out, such as video in an audio-only broadcast
			}
			start := media.TicksToDuration(int64(chunk.BaseTime), t.timescale)
			// The run's first chunk is also its earliest. Shift the run so that this chunk starts
			// where the media sent so far ends.
			if !s.offsetKnown {
				s.offsetKnown, s.offset = true, s.end-start
			}
			s.err = s.wait(ctx, start+s.offset)
			if s.err != nil {
				return s.err
			}
			if interrupted() {
				return errStopped
			}
			s.err = s.sendChunk(t, ticks(start+s.offset, t.timescale), chunk.Samples)
			if s.err != nil {
				return s.err
			}
		}
	}
	return nil
}

// sendChunk sends the frames of one chunk, the first of them at dts, and advances s.end.
func (s *sender) sendChunk(t track, dts int64, samples []*fmp4.Sample) error {
	now := time.Now()
	_, isMP3 := t.codec.(*codec.MP3)
	for _, sample := range samples {
		if isMP3 {
			mpegaudio.Amplify(sample.Payload, s.gain)
		}
		if err := s.sendFrame(t, dts, sample, now); err != nil {
			return err
		}
		dts += int64(sample.Duration)
	}
	s.end = max(s.end, media.TicksToDuration(dts, t.timescale))
	return nil
}

func (s *sender) sendFrame(t track, dts int64, sample *fmp4.Sample, now time.Time) error {
	if s.resampler.converts(t) {
		return s.resampler.write(dts, sample.Payload)
	}
	return s.session.Packet(ingest.Packet{
		Kind: t.codec.Kind(), Timescale: t.timescale, DTS: dts, PTS: dts + int64(sample.PTSOffset), Data: sample.Payload, Arrival: now,
	})
}

// wait sleeps until the session's clock reaches the given time. If the sender is further behind
// than its lag limit, wait shifts the clock so that the sender catches up by no more than that
// limit.
func (s *sender) wait(ctx context.Context, until time.Duration) error {
	delay := time.Until(s.startTime.Add(until))
	limit := maxLag
	if s.audioOnly {
		limit = maxAudioLag
	}
	if delay < -limit {
		s.startTime = s.startTime.Add(-delay - limit)
	}
	return s.sleep(ctx, delay)
}

// sleep waits, unless the session ends.
func (s *sender) sleep(ctx context.Context, delay time.Duration) error {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-s.session.Done():
		return broadcast.ErrExpelled
	case <-ctx.Done():
		return ctx.Err()
	}
}

// close ends the session, and the broadcast then waits for a source as usual. The reason is
// Expelled, which means "closed by the server". CleanStop would mean that an encoder has finished
// the broadcast.
func (s *sender) close() {
	s.resampler.close()
	if s.session != nil {
		s.session.Close(broadcast.Expelled)
	}
}

// ticks converts a duration to the nearest tick, and does not overflow for durations of many days.
func ticks(d time.Duration, timescale uint32) int64 {
	rate := int64(timescale)
	return int64(d/time.Second)*rate + (int64(d%time.Second)*rate+int64(time.Second)/2)/int64(time.Second)
}
