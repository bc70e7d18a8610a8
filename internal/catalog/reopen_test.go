package catalog_test

import (
	"errors"
	"flag"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/media"
)

// endStream creates a one-time stream and turns it into its replay.
func (c *conference) endStream(stream catalog.NewLive, unreachableNode string) (video, session string) {
	ctx := c.t.Context()
	stream.ChannelID, stream.Name, stream.SaveReplay = c.channel.ID, "Keynote", true
	v, err := c.CreateLive(ctx, stream)
	c.must(nil, err)
	s, err := c.BeginSession(ctx, catalog.NewSession{Video: v.UUID, At: c.db.Now(), MaxLives: 1, MaxUser: 1})
	c.must(nil, err)
	c.must(c.EndSession(ctx, catalog.EndSession{
		UUID: s.UUID, At: c.db.Now(), Epoch: media.Epoch{N: 1}, UnreachableNode: unreachableNode,
		Recording: &catalog.Recording{Duration: time.Minute, Bytes: 1},
	}))
	return v.UUID, s.UUID
}

func TestReopenAfterAccessChanges(t *testing.T) {
	const public, private, internal, protected = catalog.Public, catalog.Private, catalog.Internal, catalog.PasswordProtected
	c, passwords := newConference(t, fsmtest.New(t, registerConference)), []string{"hash"}
	for _, tt := range []struct {
		name                   string
		stream, replay         catalog.Privacy
		changes                []catalog.Privacy
		wantStream, wantReplay catalog.Privacy
	}{
		{"password to internal", protected, protected, []catalog.Privacy{internal}, private, private},
		{"internal to password", internal, internal, []catalog.Privacy{protected}, private, private},
		{"public to internal", public, public, []catalog.Privacy{internal}, internal, internal},
		{"private as planned", public, private, []catalog.Privacy{public, private}, public, private},
	} {
		stream := catalog.NewLive{Privacy: tt.stream, ReplayPrivacy: tt.replay}
		if tt.stream == protected {
			stream.PasswordHashes = passwords
		}
		uuid, _ := c.endStream(stream, "")
		for _, p := range tt.changes {
			change := catalog.VideoChange{Privacy: &p}
			if p == protected {
				change.PasswordHashes = &passwords
			}
			c.must(c.UpdateVideo(t.Context(), uuid, change))
		}
		c.must(c.Reopen(t.Context(), uuid))
		got, err := c.Video(t.Context(), uuid)
		c.must(nil, err)
		if got.Privacy != tt.wantStream || got.Live.ReplayPrivacy != tt.wantReplay {
			t.Errorf("%s: got stream %v and replay %v, want %v and %v", tt.name, got.Privacy, got.Live.ReplayPrivacy, tt.wantStream, tt.wantReplay)
		}
	}
}

func TestReplayCaptionsCorpus(t *testing.T) {
	register := func(reg *state.Registry) {
		registerConference(reg)
		catalog.RegisterReplayCaptions(reg)
	}
	update := flag.Lookup("update").Value.String() == "true"
	script := fsmtest.Script{Name: "captions-9", Run: saveCaptionsAfterReopen}
	fsmtest.CorpusOf(t, "testdata/captions", update, register, catalog.RegisterReplayCaptions, script)
	saveCaptionsAfterReopen(t, fsmtest.New(t, register))
}

// saveCaptionsAfterReopen saves a private replay's captions just after its public stream has continued.
func saveCaptionsAfterReopen(t *testing.T, db *fsmtest.State) {
	c, ctx := newConference(t, db), t.Context()
	stream, session := c.endStream(catalog.NewLive{Privacy: catalog.Public, ReplayPrivacy: catalog.Private}, "")
	replay, err := c.Reopen(ctx, stream)
	c.must(nil, err)
	c.must(nil, c.PutReplayCaption(ctx, stream, session, "en", []byte("secret")))
	c.must(c.Caption(ctx, replay, "en"))

	c.must(c.DeleteVideo(ctx, replay))
	err = c.PutReplayCaption(ctx, stream, session, "fr", []byte("secret"))
	if !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("saving captions for a deleted replay: %v", err)
	}
	tracks, err := c.Captions(ctx, stream)
	if err != nil || len(tracks) > 0 {
		t.Errorf("the stream has the captions %v (%v), want none", tracks, err)
	}
}

// resumeVenue is a command for the return of a node that is still broadcasting.
type resumeVenue struct {
	Session string `json:"session"`
}

func (resumeVenue) Kind() string { return "test.venue.resume/1" }

func (r resumeVenue) Apply(tx *state.Tx) (any, error) {
	resumed, err := catalog.ResumeAbandoned(tx, "venue", []string{r.Session})
	return len(resumed) > 0, err
}

func TestKeyResetStopsAbandonedStream(t *testing.T) {
	c := newConference(t, fsmtest.New(t, func(reg *state.Registry) {
		registerConference(reg)
		catalog.RegisterAbandoned(reg)
		reg.AddSince(state.CommandSet040, resumeVenue{})
	}))
	for channel, want := range map[int64]bool{c.channel.ID: false, 0: false, c.channel.ID + 1: true} {
		_, session := c.endStream(catalog.NewLive{Privacy: catalog.Public}, "venue")
		c.must(c.RotateKeys(t.Context(), channel))
		if resumed, err := state.Do[bool](t.Context(), c.db, resumeVenue{session}); err != nil || resumed != want {
			t.Errorf("after resetting the keys of channel %d: resumed = %v, %v; want %v", channel, resumed, err, want)
		}
	}
}
