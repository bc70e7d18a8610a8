// These tests follow a copy on PeerTube after its upload.
//
//shoal:test norace

package publishing

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/peertube"
)

func (f *fixture) advanceClock(d time.Duration) {
	node, _ := f.queue.Cluster.Node.(*leader)
	node.now = node.now.Add(d)
}

// markPartial sets whether the rest of the latest replay is on an unreachable node.
func (f *fixture) markPartial(isPartial bool) {
	assert.NoError(f, f.queue.Store.partial.Update(f.Context(), 1, func(catalog.Recording) bool { return isPartial }))
}

// grow gives every replay the rest of its broadcast.
func (f *fixture) grow() {
	f.rest = ", and the rest"
	f.exec(`UPDATE recording SET duration = duration + %d`, 25*time.Second)
}

func (f *fixture) expectNotice(want bool) {
	f.Helper()
	description := f.fields().Description
	if got := description != nil && strings.HasPrefix(*description, "This replay is incomplete"); got != want {
		f.Fatalf("the copy says that it is incomplete: %v, want %v", got, want)
	}
}

// expectAlerts settles, and checks the reasons of the check of copies.
func (f *fixture) expectAlerts(want ...string) {
	f.Helper()
	f.settle()
	f.expectAlertsNow(want...)
}

func (f *fixture) expectAlertsNow(want ...string) {
	f.Helper()
	results, err := (&checker{queue: f.queue}).observeCopies(f.Context())
	assert.NoError(f, err)
	var got []string
	for _, r := range results {
		if r.State == health.Bad {
			got = append(got, r.Reason)
		}
	}
	if !slices.Equal(got, want) {
		f.Fatalf("the alerts are %q, want %q", got, want)
	}
}

// onlyVideo settles, and returns the account's video.
func (f *fixture) onlyVideo() (v peertube.Video) {
	f.Helper()
	f.settle()
	count := 0
	f.tube.Do(func(s *peertube.State) {
		count = len(s.Videos)
		if count > 0 {
			v = *s.Videos[0]
		}
	})
	if count != 1 {
		f.Fatalf("the account has %d videos, want one", count)
	}
	return v
}

func TestIncompleteCopyAlertsItsOwner(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	talk := f.addTalk("Keynote")
	f.markPartial(true)
	f.expectStatus(talk, "published incomplete")
	f.expectNotice(true)
	f.expectAlerts()
	f.markPartial(false)
	f.expectNotice(true)

	f.grow()
	f.advanceClock(time.Hour)
	f.edit(talk, "description = 'Abstract'")
	f.expectStatus(talk, "outdated incomplete")
	f.expectNotice(true)
	f.expectAlerts("copy_incomplete")

	f.act("replace", talk)
	f.expectStatus(talk, "published")
	f.expectNotice(false)
	f.expectAlerts()
}

func TestIncompleteCopyFollowsPrivacy(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	talk := f.addTalk("Keynote")
	f.settle()
	f.grow()
	f.edit(talk, "privacy = 3")
	f.expectVideos("Keynote:3")
	f.edit(talk, "privacy = 1")
	f.expectVideos("Keynote:1")
	f.expectPlaylists("owner[Keynote]")
	f.expectStatus(talk, "outdated incomplete")
	f.expectNotice(true)
	f.trim(talk)
	f.expectVideos("Keynote:3")
}

// TestAlertOutlastsEdit looks while the edit is being sent. An alert that ends and returns is emailed again.
func TestAlertOutlastsEdit(t *testing.T) {
	for alert, spoil := range map[string]func(*fixture){
		"copy_incomplete": (*fixture).grow,
		"copy_unplayable": func(f *fixture) { f.setState(0, peertube.TranscodingFailed) },
	} {
		t.Run(alert, func(t *testing.T) {
			f := newTubeFixture(t, peertube.State{})
			talk := f.addTalk("Keynote")
			f.settle()
			spoil(f)
			f.expectAlerts(alert)
			f.edit(talk, "name = 'Opening'")
			tasks, err := f.queue.tasks(t.Context())
			assert.NoError(t, err)
			f.queue.progress.retain(tasks)
			f.queue.perform(t.Context(), tasks[0])
			f.expectAlertsNow(alert)
			f.act("replace", talk)
			f.expectAlerts()
		})
	}
}

func TestIncompleteCopyIsOverwritten(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"never marked": (*fixture).grow,
		"grown while marked": func(f *fixture) {
			f.markPartial(true)
			f.grow()
			f.expectNotice(true)
			f.markPartial(false)
		},
		"only the file grows": func(f *fixture) {
			f.markPartial(true)
			f.expectNotice(true)
			f.markPartial(false)
			f.expectNotice(true)
			f.rest = ", and the rest"
		},
		"uploaded by 0.6.0": func(f *fixture) {
			f.markPartial(true)
			f.settle()
			f.exec(`UPDATE publishing_copy SET value = json_remove(value, '$.extent')`)
			f.settle()
			f.markPartial(false)
			f.expectNotice(true)
			f.grow()
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTubeFixture(t, peertube.State{FileUpdates: true})
			talk := f.addTalk("Keynote")
			half := f.onlyVideo()
			change(f)
			if whole := f.onlyVideo(); whole.UUID != half.UUID || whole.Size <= half.Size {
				t.Errorf("%+v has become %+v", half, whole)
			}
			f.expectStatus(talk, "published")
			f.expectNotice(false)
			f.expectPlaylists("owner[Keynote]")
		})
	}
}

func TestIncompleteCopyInFolderIsReplaced(t *testing.T) {
	f := newFolderFixture(t)
	f.grow()
	content, err := os.ReadFile(f.expectFiles(1, 0)[0])
	assert.NoError(t, err)
	if !strings.HasSuffix(string(content), f.rest) {
		t.Errorf("the copy has %q", content)
	}
}

func TestNoticeEndsIfNothingWasMissing(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	talk := f.addTalk("Keynote")
	f.expectNotice(false)
	for range 2 { // each mark restarts the wait
		f.advanceClock(growthTimeout + time.Second)
		f.markPartial(true)
		f.expectNotice(true)
		f.markPartial(false)
		f.expectNotice(true)
	}
	f.advanceClock(growthTimeout + time.Second)
	f.expectNotice(false)
	f.expectStatus(talk, "published")
}

func TestLateTranscodingFailure(t *testing.T) {
	for name, canOverwrite := range map[string]bool{"new video": false, "same video": true} {
		t.Run(name, func(t *testing.T) {
			f := newTubeFixture(t, peertube.State{Overloaded: true, FileUpdates: canOverwrite})
			talk := f.addTalk("Keynote")
			link := f.expectStatus(talk, "published").URL
			for range 3 {
				f.tube.Do(func(s *peertube.State) {
					s.FinishJobs()
					s.Overloaded = true
				})
				f.advanceClock(watchPeriod + time.Hour) // the node was offline meanwhile
				f.expectStatus(talk, "updating processing_failed")
				f.expectAlerts("copy_unplayable")
				f.act("publish", talk)
				if s := f.expectStatus(talk, "published"); (s.URL == link) != canOverwrite {
					t.Errorf("the link %s has become %s", link, s.URL)
				}
				f.expectAlerts()
			}
			f.expectVideos("Keynote:1")
		})
	}
}

func TestWatchEnds(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	f.addTalk("Keynote")
	f.settle()
	f.advanceClock(watchPeriod + time.Hour)
	f.settle()
	tasks, err := f.queue.tasks(t.Context())
	assert.NoError(t, err)
	if len(tasks) != 0 {
		t.Errorf("%d tasks are left", len(tasks))
	}
}

func TestTrimmedTalkKeepsItsLink(t *testing.T) {
	f := newTubeFixture(t, peertube.State{FileUpdates: true})
	talk := f.addTalk("Keynote")
	before := f.onlyVideo()
	f.trim(talk)
	f.rest = ", trimmed"
	f.expectVideos("Keynote:3")
	f.setState(0, peertube.Transcoding)
	f.act("replace", talk)
	f.expectStatus(talk, "waiting processing")

	f.setState(0, peertube.Published)
	f.tube.Do(func(s *peertube.State) { s.Busy = true })
	f.expectStatus(talk, "updating processing")
	f.expectVideos("Keynote:3")
	f.setState(0, peertube.Published)
	f.expectStatus(talk, "published")
	f.expectPlaylists("owner[Keynote]")
	if after := f.onlyVideo(); after.UUID != before.UUID || after.Checksum == before.Checksum {
		t.Errorf("%+v has become %+v", before, after)
	}
}

// TestOverwriteWithUnknownOutcome undoes a trim, and loses the reply to the last chunk of the longer file.
func TestOverwriteWithUnknownOutcome(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture, int64)
		want   []string
	}{
		"continued":     {func(*fixture, int64) {}, []string{"Keynote:1"}},
		"trimmed again": {(*fixture).trim, []string{"Keynote:3"}},
		"freed":         {(*fixture).free, []string{"Keynote:1"}},
		"trimmed and freed": {func(f *fixture, talk int64) {
			f.trim(talk)
			f.free(talk)
		}, []string{"Keynote:3"}},
		"deleted": {(*fixture).delete, nil},
		"removed": {func(f *fixture, talk int64) { f.act("remove", talk) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTubeFixture(t, peertube.State{FileUpdates: true})
			talk := f.addTalk("Keynote")
			f.trim(talk)
			f.settle()
			f.exec(`DELETE FROM trim`)
			f.tube.Do(func(s *peertube.State) {
				s.Fault = func(r *http.Request) peertube.Fault {
					if peertube.IsLastChunk(r) {
						return peertube.LostReply
					}
					return peertube.None
				}
			})
			f.act("replace", talk)
			f.expectVideos("Keynote:3")
			f.tube.Do(func(s *peertube.State) { clear(s.Uploads) }) // the server is done with the upload
			c.change(f, talk)
			f.expectVideos(c.want...)
			f.tube.Do(func(s *peertube.State) {
				if s.Begun != 2 || s.Created != 1 {
					t.Errorf("%d uploads have made %d videos", s.Begun, s.Created)
				}
			})
		})
	}
}

func TestOverwriteFallsBackToNewVideo(t *testing.T) {
	for name, prevent := range map[string]func(*fixture){
		"old copy is deleted": func(f *fixture) { f.tube.Do(func(s *peertube.State) { s.Videos = nil }) },
		"a node is older":     func(f *fixture) { f.queue.Cluster.IsUpgraded = func() bool { return false } },
	} {
		t.Run(name, func(t *testing.T) {
			f := newTubeFixture(t, peertube.State{FileUpdates: true})
			talk := f.addTalk("Keynote")
			old := f.onlyVideo()
			f.act("replace", talk)
			prevent(f)
			f.expectStatus(talk, "published")
			if f.onlyVideo().UUID == old.UUID {
				t.Error("the old copy is still there")
			}
		})
	}
}

func TestCopyDeletedThereLeavesPlaylist(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	first := f.addTalk("One")
	f.addTalk("Two")
	f.expectPlaylists("owner[One Two]")
	f.tube.Do(func(s *peertube.State) { s.Videos = s.Videos[1:] })
	f.expectStatus(first, "removed")
	f.expectPlaylists("owner[Two]")
}

func TestStreamTakesOverUnusedLive(t *testing.T) {
	f := newTubeFixture(t, peertube.State{RTMP: "rtmp://tube.example/live"})
	for _, name := range []string{"One", "Two", "Three", "Four"} {
		f.goLive(name, "")
	}
	f.expectVideos("One:1", "Two:1", "Three:1")
	assert.NoError(t, f.queue.Store.updateDestination(t.Context(), destinationID, func(d *destination) { d.liveOf(uuidOf(2)).Chosen = 0 }))
	f.expectVideos("One:1", "Four:1", "Three:1")
	f.tube.Do(func(s *peertube.State) {
		if f.restream != s.Videos[1].StreamKey {
			t.Error("the stream is not sent to its live")
		}
	})
}

func TestLiveHasThumbnail(t *testing.T) {
	f := newTubeFixture(t, peertube.State{RTMP: "rtmp://tube.example/live"})
	stream := f.goLive("Concert", "")
	for _, jpeg := range []string{"\xff\xd8\xff first", "\xff\xd8\xff second"} {
		f.thumbnail = jpeg
		f.edit(stream, "poster = poster + 1")
		if got := f.onlyVideo().Thumbnail; got != jpeg {
			t.Errorf("the thumbnail is %q, want %q", got, jpeg)
		}
	}
	f.thumbnail = "refused"
	f.edit(stream, "poster = poster + 1")
	f.expectLive("")
}

func TestChannelsAreReadOnRequest(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	f.tube.Do(func(s *peertube.State) { s.Channels, s.Access = []int{1, 2, 3}, "" })
	assert.NoError(t, f.queue.Store.updateDestination(t.Context(), destinationID, func(d *destination) { d.StaleChannels = true }))
	f.settle()
	if d := f.destination(); len(d.Channels) != 3 || d.StaleChannels {
		t.Errorf("the channels are %v, and stale: %v", d.Channels, d.StaleChannels)
	}
}
