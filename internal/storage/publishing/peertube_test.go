// These tests run the steps of the queue one by one.
//
//shoal:test norace

package publishing

import (
	"errors"
	"net/http"
	"slices"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/storage/publishing/remote"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/peertube"
)

func TestPrivacyWaitsForTranscoding(t *testing.T) {
	f := newTubeFixture(t, peertube.State{Busy: true})
	public, unlisted, freed := f.addTalk("Public"), f.addTalk("Unlisted"), f.addTalk("Freed")
	f.expectStatus(public, "updating processing")
	f.edit(unlisted, "privacy = 2")
	f.free(freed)
	f.expectVideos("Public:3", "Unlisted:3", "Freed:3")
	for i := range 3 {
		f.tube.Do(func(s *peertube.State) {
			if s.Videos[i].State != peertube.Transcoding {
				t.Errorf("the transcoding of %s has failed", s.Videos[i].Name)
			}
		})
		f.setState(i, peertube.Published)
	}
	f.expectVideos("Public:1", "Unlisted:2", "Freed:1")
	f.expectStatus(public, "published")

	f.setState(0, peertube.Transcoding) // an administrator there adds a quality
	f.edit(public, "privacy = 3")
	f.expectVideos("Public:3", "Unlisted:2", "Freed:1")
}

func TestTryAgainUploadsAgain(t *testing.T) {
	f := newTubeFixture(t, peertube.State{Busy: true})
	talk := f.addTalk("Keynote")
	f.settle()
	f.setState(0, peertube.TranscodingFailed)
	f.expectStatus(talk, "updating processing_failed")
	f.expectVideos("Keynote:3")

	f.unreadable = true // the failed copy still has the file
	f.act("publish", talk)
	f.expectStatus(talk, "updating media")
	f.unreadable = false
	f.expectVideos("Keynote:3", "Keynote:3")

	f.setState(1, peertube.TranscodingFailed)
	f.expectStatus(talk, "updating processing_failed")
	f.tube.Do(func(s *peertube.State) { s.Busy = false })
	f.act("publish", talk)
	f.expectStatus(talk, "published")
	f.expectVideos("Keynote:1")

	f.setState(0, peertube.TranscodingFailed) // a lower quality fails later
	f.act("publish", talk)
	f.expectPlaylists("owner[Keynote]")
	f.tube.Do(func(s *peertube.State) {
		if s.Created != 4 || len(s.Videos) != 1 || s.Videos[0].State != peertube.Published {
			t.Errorf("%d uploads have left %+v", s.Created, s.Videos)
		}
	})
}

func TestPlaylistFollowsEvent(t *testing.T) {
	f := newTubeFixture(t, peertube.State{Busy: true})
	one, two, three, four := f.addTalk("One"), f.addTalk("Two"), f.addTalk("Three"), f.addTalk("Four")
	f.settle()
	for _, i := range []int{2, 3, 0, 1} {
		f.setState(i, peertube.Published)
		f.settle()
	}
	f.tube.Do(func(s *peertube.State) { s.Busy = false })
	f.expectPlaylists("owner[One Two Three Four]")

	for _, privacy := range []string{"2", "3"} {
		f.edit(two, "privacy = "+privacy)
		f.expectPlaylists("owner[One Three Four]")
		f.edit(two, "privacy = 1")
		f.expectPlaylists("owner[One Two Three Four]")
	}
	f.trim(one)
	f.expectPlaylists("owner[Two Three Four]")
	f.act("replace", one)
	f.expectPlaylists("owner[One Two Three Four]")
	f.edit(one, "original = 10")
	f.expectPlaylists("owner[Two Three Four One]")

	f.free(two)
	f.delete(three)
	f.expectPlaylists("owner[Two Four One]")
	f.exec(`UPDATE channel SET display = 'Forum' WHERE id = %d`, ownerID)
	f.expectPlaylists("Forum[Two Four One]")
	f.exec(`INSERT INTO channel (id, name, display, description, support, account_id, created, updated)
		VALUES (9, 'other', 'Other', '', '', %d, 0, 0)`, ownerID)
	f.edit(four, "channel_id = 9")
	f.expectPlaylists("Forum[Two One]", "Other[Four]")

	f.tube.Do(func(s *peertube.State) { s.Playlists = nil })
	f.addTalk("Five")
	f.expectPlaylists("Forum[Five One]")
}

// TestPlaylistOfRelease repairs what Shoal 0.5.0 has left, whose records do not name the playlist.
func TestPlaylistOfRelease(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	f.addTalk("One")
	f.addTalk("Two")
	unlisted := f.addTalk("Unlisted")
	f.settle()
	f.edit(unlisted, "privacy = 2")
	f.exec(`UPDATE publishing_copy SET value = json_remove(value, '$.event', '$.playlist');
		UPDATE publishing_copy SET value = json_set(value, '$.privacy', 2) WHERE video = '%s'`, uuidOf(unlisted))
	f.tube.Do(func(s *peertube.State) {
		s.Videos[2].Privacy = 2
		p := s.Playlists[0]
		slices.Reverse(p.Videos)
		p.Videos = append(p.Videos, peertube.Element{ID: 100, Video: 100}, peertube.Element{ID: 101, Video: s.Videos[0].ID})
	})
	f.expectPlaylists("owner[One Two]")
}

func TestReplaceUploadsFirst(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture, int64)
		want   []string
	}{
		"finished":   {func(f *fixture, _ int64) { f.tube.Do(func(s *peertube.State) { s.QuotaUsed = false }) }, []string{"New:1"}},
		"deleted":    {(*fixture).delete, nil},
		"removed":    {func(f *fixture, talk int64) { f.act("remove", talk) }, nil},
		"freed":      {(*fixture).free, []string{"Old:1"}},
		"unreadable": {func(f *fixture, _ int64) { f.unreadable = true }, []string{"Old:3"}},
		"restricted, and deleted later": {func(f *fixture, talk int64) {
			f.edit(talk, "privacy = 3")
			f.settle()
			f.delete(talk)
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTubeFixture(t, peertube.State{})
			talk := f.addTalk("Old")
			f.expectVideos("Old:1")
			f.tube.Do(func(s *peertube.State) { s.QuotaUsed = true })
			f.act("replace", talk)
			f.edit(talk, "name = 'New'")
			f.expectStatus(talk, "waiting quota")
			f.expectVideos("Old:3")
			f.expectPlaylists("owner[]")
			c.change(f, talk)
			f.expectVideos(c.want...)
		})
	}
}

func TestOldCopyOutlivesFreedVideo(t *testing.T) {
	for name, c := range map[string]struct {
		isTrimmed, hasArrived bool
		want                  string
	}{
		"trim undone":                 {want: "Keynote:1"},
		"trim undone, new copy fails": {hasArrived: true, want: "Keynote:1"},
		"trimmed":                     {isTrimmed: true, want: "Keynote:3"},
		"trimmed, new copy fails":     {isTrimmed: true, hasArrived: true, want: "Keynote:3"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTubeFixture(t, peertube.State{})
			talk := f.addTalk("Keynote")
			if c.isTrimmed {
				f.settle()
				f.trim(talk)
			} else {
				f.trim(talk)
				f.settle()
				f.exec(`DELETE FROM trim`)
			}
			f.tube.Do(func(s *peertube.State) { s.Busy, s.QuotaUsed = true, !c.hasArrived })
			f.act("replace", talk)
			f.settle()
			f.free(talk)
			f.tube.Do(func(s *peertube.State) { s.Videos = s.Videos[:1] })
			f.expectVideos(c.want)
		})
	}
}

func TestOutdatedCopyStaysPrivateAfterFailedReplacement(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	talk := f.addTalk("Keynote")
	f.settle()
	f.trim(talk)
	f.tube.Do(func(s *peertube.State) { s.Busy = true })
	f.act("replace", talk)
	f.expectVideos("Keynote:3", "Keynote:3")
	f.tube.Do(func(s *peertube.State) { s.Videos = s.Videos[:1] })
	f.expectVideos("Keynote:3")
	if s := f.expectStatus(talk, "outdated "+string(reasonHidden)); !s.Private {
		t.Errorf("the copy is not reported as private: %+v", s)
	}
}

func TestTryAgainDoesNotUndoLaterDeletion(t *testing.T) {
	for reason, initial := range map[string]peertube.State{
		"moderation": {AutoBlock: true},
		"processing": {Busy: true},
	} {
		t.Run(reason, func(t *testing.T) {
			f := newTubeFixture(t, initial)
			talk := f.addTalk("Keynote")
			f.settle()
			f.act("publish", talk)
			f.expectStatus(talk, "updating "+reason)
			f.tube.Do(func(s *peertube.State) { s.Videos = nil })
			f.expectVideos()
			f.expectStatus(talk, "removed")
		})
	}
}

func TestTryAgainEndsForOutdatedCopy(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	talk := f.addTalk("Keynote")
	f.settle()
	f.trim(talk)
	f.act("publish", talk)
	f.expectVideos("Keynote:3")

	f.tube.Do(func(s *peertube.State) { s.Videos = nil })
	f.exec(`DELETE FROM trim`)
	f.expectVideos()
	f.expectStatus(talk, "removed")
}

func TestTexts(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	talk := f.addTalk("❤️❤️")
	f.exec(`UPDATE channel SET display = char(65039)`)
	f.edit(talk, `tags = '["go","❤️"]', description = '☺️☺️', licence = 1, category = 15, language = 'fr', comments = 2`)
	got := f.fields()
	if got.Name != "❤️❤️..." || !slices.Equal(got.Tags, []string{"go"}) || got.Description != nil {
		t.Errorf("with emoji: %+v", got)
	}
	if got.Licence != 1 || got.Category != 15 || got.Language != "fr" || got.CommentsPolicy != 2 {
		t.Errorf("with all fields: %+v", got)
	}
	f.expectStatus(talk, "published")

	f.edit(talk, `tags = '[]', licence = 0, category = 0, language = ''`)
	if got := f.fields(); len(got.Tags) > 0 || got.Licence != 0 || got.Category != 0 || got.Language != "" {
		t.Errorf("after clearing: %+v", got)
	}
	f.edit(talk, `comments = 1`)
	if got := f.fields(); got.CommentsPolicy != 1 {
		t.Errorf("after allowing comments: %+v", got)
	}
}

func TestDeletedChannel(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	f.tube.Do(func(s *peertube.State) { s.Channels = []int{2, 3} })
	talk := f.addTalk("Keynote")
	f.expectStatus(talk, "waiting channel_gone")
	f.expectVideos()
	assert.NoError(f, f.queue.Store.updateDestination(t.Context(), destinationID, func(d *destination) { d.Channel = d.Channels[1] }))
	f.expectStatus(talk, "published")
	if got := f.fields().ChannelID; got != 3 {
		t.Errorf("the copy is in channel %d, want the new one", got)
	}
}

// goLive adds a stream and turns its switch on.
func (f *fixture) goLive(name, assignments string) int64 {
	f.videos++
	f.exec("%s", catalogtest.Video(f.videos, uuidOf(f.videos), ownerID).SQL)
	f.edit(f.videos, "is_live = 1, name = '"+name+"'"+assignments)
	stream := &catalog.Video{UUID: uuidOf(f.videos), Privacy: catalog.Public}
	assert.NoError(f, f.queue.Store.updateDestination(f.Context(), destinationID, func(d *destination) { d.assignLive(stream) }))
	return f.videos
}

// expectLive settles, and checks that the stream is sent to the account's only live unless there is a reason.
func (f *fixture) expectLive(want remote.Reason) {
	f.Helper()
	f.settle()
	d, key := f.destination(), ""
	if want == "" {
		f.tube.Do(func(s *peertube.State) { key = s.Videos[0].StreamKey })
	}
	if got := d.activityOf(d.Lives[0].ID, f.queue.progress.snapshot()); got.Reason != want || f.restream != key {
		f.Fatalf("got %+v and the key %q, want %q and %q", got, f.restream, want, key)
	}
}

func TestLiveFollowsServer(t *testing.T) {
	f := newTubeFixture(t, peertube.State{AutoBlock: true, RTMP: "rtmp://tube.example/live"})
	first := f.goLive("First", `, tags = '["go"]', licence = 1, language = 'fr'`)
	f.expectLive(remote.Moderation)
	for _, isBlocked := range []bool{false, true, false} {
		f.tube.Do(func(s *peertube.State) { s.AutoBlock, s.Videos[0].Blocked = false, isBlocked })
		f.expectLive(map[bool]remote.Reason{true: remote.Moderation}[isBlocked])
	}

	f.tube.Do(func(s *peertube.State) { s.Videos = nil })
	f.expectVideos("First:1")
	f.expectLive("")
	if got := f.fields(); got.Language != "fr" || got.Licence != 1 {
		t.Errorf("the live has %+v", got)
	}

	f.delete(first)
	f.settle()
	f.goLive("Second", "")
	f.expectVideos("Second:1")
	if got := f.fields(); len(got.Tags) > 0 || got.Licence != 0 || got.Language != "" {
		t.Errorf("the reused live has %+v", got)
	}

	f.tube.Do(func(s *peertube.State) { s.Videos, s.Channels = nil, []int{2} })
	f.expectLive(remote.ChannelGone)
}

func TestDeletedUser(t *testing.T) {
	f := newTubeFixture(t, peertube.State{RTMP: "rtmp://tube.example/live"})
	f.addTalk("Keynote")
	replaced := f.addTalk("Replaced")
	f.settle()
	f.tube.Do(func(s *peertube.State) { s.Busy = true })
	f.act("replace", replaced)
	f.goLive("Concert", "")
	f.expectVideos("Keynote:1", "Replaced:3", "Concert:1", "Replaced:3")

	f.tube.Do(func(s *peertube.State) { s.Fault = func(*http.Request) peertube.Fault { return peertube.ProxyDown } })
	f.exec(`DELETE FROM user WHERE id = %d`, ownerID)
	f.settle()
	if d := f.destination(); !d.Orphaned || d.User != adminID || d.Automatic != nil {
		t.Fatalf("the destination is orphaned: %v, with user %d and the channels %v", d.Orphaned, d.User, d.Automatic)
	}
	f.exec(`%s UPDATE user SET role = 0; DELETE FROM user WHERE id = %d`, catalogtest.User(2, "next").SQL, adminID)

	f.tube.Do(func(s *peertube.State) { s.Fault = nil })
	f.expectVideos()
	f.expectPlaylists("owner[]")
	if _, err := f.queue.Store.destination(t.Context(), destinationID); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("the destination remains: %v", err)
	}
	f.tube.Do(func(s *peertube.State) {
		if s.Refresh != "" {
			t.Error("the tokens were not revoked")
		}
	})
}
