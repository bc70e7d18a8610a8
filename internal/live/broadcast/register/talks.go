package register

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// talk returns a session's talk, or nil if its stream has no program.
func (r *Register) talk(ctx context.Context, session string) (*talks.Session, error) {
	if r.Talks == nil {
		return nil, nil
	}
	return r.Talks.Session(ctx, session)
}

// talkRecording describes a session for talks.Store.Withheld.
func (r *Register) talkRecording(ctx context.Context, e ending) (talks.Recording, error) {
	lengthFrom := func(segment uint64) time.Duration {
		rest, err := r.LengthFrom(e.session, segment)
		if err != nil {
			return talks.Unknown
		}
		if e.isPartial {
			return talks.Unknown
		}
		return rest
	}
	recording := talks.Recording{Length: e.recorded.Duration, LengthFrom: lengthFrom, End: e.at}
	if r.HasCalendar == nil {
		return recording, nil
	}
	session, err := r.catalog.Session(ctx, e.session)
	if err == nil {
		recording.IsScheduled, err = r.HasCalendar(ctx, session.Video)
	}
	return recording, catalog.IgnoreNotFound(err)
}

// currentMark returns a stream's last mark, or the zero Mark if it has none. A mark records that
// the crew has started or finished a talk.
func (r *Register) currentMark(ctx context.Context, id media.LiveID) (talks.Mark, error) {
	if r.Talks == nil {
		return talks.Mark{}, nil
	}
	stream, err := r.catalog.Video(ctx, string(id))
	if err != nil {
		return talks.Mark{}, catalog.IgnoreNotFound(err)
	}
	return r.Talks.CurrentMark(ctx, stream.ID)
}

// markID returns the value of broadcast.Live.TalkMark.
func markID(m talks.Mark) string {
	if m == (talks.Mark{}) {
		return ""
	}
	return fmt.Sprintf("%d:%s", m.Number, m.Talk)
}

// joinsOtherTalk is the part of ReplayConflicts that concerns talks. It reports whether media that
// was recorded without quorum, with the settings l, must stay out of a session:
//   - An existing session conflicts if it has a talk, because the media's own marks would not move to
//     that session.
//   - A new session (session is "") gets the current talk. It conflicts if that talk must not be
//     recorded and is not the one in which the media began. The media could then be deleted.
func (r *Register) joinsOtherTalk(ctx context.Context, l *broadcast.Live, session string) (bool, error) {
	if session != "" {
		talk, err := r.talk(ctx, session)
		return talk != nil, err
	}
	mark, err := r.currentMark(ctx, l.ID)
	return mark.Unrecorded && markID(mark) != l.TalkMark, err
}
