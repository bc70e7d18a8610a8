// Package pipeline connects a source, such as an encoder, to its broadcast. Packets pass through
// package normalize into the broadcast, and on to package ladder, which transcodes them to lower
// qualities. The transcoded frames return through the same normalizer.
package pipeline

import (
	"context"

	"shoal/ingest"
	"shoal/ingest/ladder"
	"shoal/ingest/normalize"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

// New returns the function that opens an ingest session. All sources on a node use it.
func New(lives *broadcast.Lives, l *ladder.Ladder, m *normalize.Metrics) ingest.Open {
	return func(ctx context.Context, r broadcast.Request) (ingest.Session, error) {
		s, err := lives.Connect(ctx, r)
		if err != nil {
			return nil, err
		}
		cfg := normalize.Config{Metrics: m, FillGaps: true, Resumed: s.Resumed(), OnUnreadable: s.Unreadable, OnLateAudio: s.LateAudio}
		tap := l.Tap(s.StreamID())
		return session{s, normalize.New(tappedSink{s, tap}, cfg), tap, newSpareHeader(s.PreviousAudio())}, nil
	}
}

// session implements ingest.Session with a normalizer that feeds a broadcast.
type session struct {
	*broadcast.Feed
	*normalize.Normalizer
	tap         *ladder.Tap
	spareHeader *spareHeader
}

var (
	_ ingest.Rejecter      = session{}
	_ ingest.WatchReporter = session{}
)

// Announce passes on the encoder's metadata. A language stream carries only an interpreter's audio,
// so both Announce and Packet leave out its video.
func (s session) Announce(a ingest.Announcement) {
	a.Video = a.Video && !s.IsLanguage()
	s.Normalizer.Announce(a)
	s.Announced(vitals.Announcement{Video: a.Video, Audio: a.Audio, Mismatch: a.AudioMismatch})
}

// Packet passes on a packet, and then the frames that the ladder has finished.
func (s session) Packet(p ingest.Packet) error {
	if p.Kind == media.Video && s.IsLanguage() {
		return nil
	}
	if header, ok := s.spareHeader.before(p); ok {
		if err := s.Normalizer.Packet(header); err != nil {
			return err
		}
	}
	err := s.Normalizer.Packet(p)
	s.tap.Drain(s.Transcoded)
	return err
}

// Close ends the session. If the encoder may reconnect, it first pads the tracks to equal length.
func (s session) Close(d broadcast.DisconnectReason) {
	s.tap.Close(s.Transcoded)
	mayReconnect := d != broadcast.CleanStop || s.StaysOpen()
	if mayReconnect {
		s.Feed.Flush(s.Normalizer.Flush)
	} else {
		s.Feed.Flush(s.Normalizer.Drain)
	}
	s.Feed.Close(d)
}

// tappedSink passes a normalizer's output to its broadcast and then to the ladder.
type tappedSink struct {
	*broadcast.Feed
	tap *ladder.Tap
}

var (
	_ normalize.SplitSink     = tappedSink{} // without it, the feed could not go live or start a break
	_ normalize.AlternateSink = tappedSink{}
)

func (s tappedSink) Begin(b media.Begin) error {
	err := s.Feed.Begin(b)
	if err == nil {
		s.tap.Begin(b)
	}
	return err
}

func (s tappedSink) Unit(u media.Unit) error {
	err := s.Feed.Unit(u)
	if err == nil {
		s.tap.Unit(u)
	}
	return err
}
