package livecaptions

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

const testSession = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"

// unawareServer has a public stream on the air, and knows of none of its talks.
type unawareServer struct{}

func (unawareServer) Index() uint64 { return 1 }

func (unawareServer) Video(_ context.Context, uuid string) (catalog.Video, error) {
	return catalog.Video{UUID: uuid, Privacy: catalog.Public}, nil
}

func (unawareServer) Cutoff(context.Context, string) (catalog.Cutoff, error) {
	return catalog.Cutoff{}, nil
}

func TestCopyAfterUnrecorded(t *testing.T) {
	s := New(Options{Dir: t.TempDir()})
	source := journalID{Session: testSession, Language: "en"}
	target := journalID{Session: "00000000" + testSession[8:], Language: "en"}
	var journal []byte
	for _, c := range []cue{
		{Segment: 99, Text: "unrecorded"},
		{Segment: 105, Text: "trailing"},
		{Segment: 150, Text: "kept"},
		{Segment: 200, Text: "next"},
	} {
		c.ID = c.Text
		journal = appendLine(journal, c)
	}
	assert.NoError(t, os.WriteFile(s.journals.path(source, journalExt), journal, 0o600))
	for range 2 {
		assert.NoError(t, s.CopyAfterUnrecorded(source.Session, target.Session, 100, 200))
	}
	var got []string
	err := s.journals.read(target, func(c cue) { got = append(got, c.Text) })
	if err != nil || !slices.Equal(got, []string{"kept"}) {
		t.Errorf("copied %q (%v), want only the recorded talk's cue", got, err)
	}
}

// TestBacklogOfUnrecordedTalk delivers a board's captions after an outage, before its talks.
func TestBacklogOfUnrecordedTalk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const id = media.LiveID("room")
		board := &outbox{process: "board"}
		write := func(text string, unrecordedAt time.Time, pause time.Duration) {
			now := position{at: time.Now(), unrecordedAt: unrecordedAt, entry: entry{
				Cue:    cue{ID: text, Text: text, Language: "en"},
				Stream: id, Session: testSession, Privacy: catalog.Public, Save: true,
			}}
			board.add(positions{}.entryBefore(now, 0))
			time.Sleep(pause)
		}
		write("before", time.Time{}, time.Second)
		end := time.Now()
		write("during", end, maxLag-time.Second)
		write("late", end, 2*time.Second)
		write("after", end, time.Minute)

		server := New(Options{
			Dir:     t.TempDir(),
			Library: library.New(unawareServer{}, nil, slog.New(slog.DiscardHandler)),
			Delayed: func(media.LiveID) bool { return false },
		})
		server.receive("board", board.take("server"))
		server.streams[id].session = testSession
		var visible, saved []string
		for _, l := range server.feeds[id].lines {
			if server.isVisible(l) {
				visible = append(visible, l.Text)
			}
		}
		assert.NoError(t, server.journals.flush())
		err := server.journals.read(journalID{Session: testSession, Language: "en"}, func(c cue) { saved = append(saved, c.Text) })
		if want := []string{"before", "after"}; err != nil || !slices.Equal(visible, want) || !slices.Equal(saved, want) {
			t.Errorf("guests get %v, and the journal has %v (%v), want %v", visible, saved, err, want)
		}
	})
}
