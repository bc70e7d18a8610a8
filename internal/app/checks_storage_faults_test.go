package app_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/uuid"

	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
)

// shortGrace ends a broadcast as soon as its encoder has stopped.
var shortGrace = []string{"--broadcast.grace", "1s"}

// The faults of disks are among the rootFaults.
var storageFaults = []fault{
	{check: "quota", name: "quota is used up", reason: "quota_exceeded", flags: shortGrace, arrange: usedUpQuota},
	{check: "quota", name: "quota is running out", reason: "quota_low", arrange: lowQuota},
	{check: "saved_talks", name: "storage limit is too low", reason: "talks_at_risk", flags: shortGrace, arrange: talkOverLimit},
	{check: "recovered_videos", name: "recording is unknown", reason: "videos_recovered", flags: shortGrace, arrange: unknownRecording},
	{check: "episodes", name: "storage limit is too low", reason: "episodes_at_risk", flags: shortGrace, arrange: episodeOverLimit},
	{check: "archive", name: "days do not fit", reason: "archive_too_large", arrange: archiveOverLimit},
	{check: "archive", name: "replays are off", reason: "archive_not_saved", arrange: archiveWithoutReplays},
	{check: "saved_captions", name: "journal is full", reason: "captions_dropped", arrange: fullCaptionJournal},
	{check: "refusals", name: "refused talk is typed again", reason: "talk_in_doubt", arrange: retypedTalk},
}

// newRecordedStream creates a public stream that saves replays.
func (s *checkSite) newRecordedStream() (stream, key string) {
	body := `{"name":"Room","channelId":1,"privacy":1,"permanentLive":true,"saveReplay":true,"replaySettings":{"privacy":1}}`
	stream = s.field("uuid", "POST", "/../videos/live", body)
	return stream, s.field("streamKey", "GET", "/../videos/live/"+stream, "")
}

// broadcastOn connects an encoder, and waits until its stream is live.
func (s *checkSite) broadcastOn(stream, key string) (stop func()) {
	stop = s.encoderOn(s.node.Addr("rtmp").String(), key)
	eventually.NoError(s, "the stream", func() error { return s.isLive(stream) })
	return stop
}

// recordedOnAir is like onAir, but the stream saves a replay.
func (s *checkSite) recordedOnAir() (stream string, stop func()) {
	stream, key := s.newRecordedStream()
	return stream, s.broadcastOn(stream, key)
}

// awaitSynced waits until some of a stream's recording is on the disk.
func (s *checkSite) awaitSynced(stream string) {
	eventually.True(s, "the recording is synced", func() bool {
		return slices.ContainsFunc(s.resultsOf("recording"), func(r health.Result) bool {
			return r.Subject == stream && r.Values["syncedSeconds"] > 0
		})
	})
}

func (s *checkSite) setQuota(bytes int) {
	s.must("PUT", "/../users/1", fmt.Sprintf(`{"videoQuota":%d}`, bytes), nil)
}

// usedUpQuota starts a new broadcast, because the quota never stops a running recording.
func usedUpQuota(s *checkSite) scene {
	stream, key := s.newRecordedStream()
	stop := s.broadcastOn(stream, key)
	startOverQuota := func() {
		stop()
		eventually.True(s, "the broadcast has ended", func() bool { return s.isLive(stream) != nil })
		s.setQuota(0)
		s.broadcastOn(stream, key)
	}
	return scene{stream: stream, breakIt: startOverQuota, repair: func() { s.setQuota(-1) }}
}

func lowQuota(s *checkSite) scene {
	stream, _ := s.recordedOnAir()
	return scene{stream: stream, breakIt: func() { s.setQuota(1 << 20) }, repair: func() { s.setQuota(-1) }}
}

// talkOnAir is like recordedOnAir, in a room whose only talk has been started.
func (s *checkSite) talkOnAir() (stream string, stop func()) {
	stream, key := s.newRecordedStream()
	s.must("PUT", "/lives/"+stream+"/talks", "{"+programOf(`"id":"a","title":"Keynote"`)+"}", nil)
	s.must("PUT", "/lives/"+stream+"/talks/now", `{"talk":"a"}`, nil)
	return stream, s.broadcastOn(stream, key)
}

func talkOverLimit(s *checkSite) scene {
	stream, stop := s.talkOnAir()
	s.awaitSynced(stream)
	stop()
	eventually.True(s, "the broadcast has ended", func() bool { return s.isLive(stream) != nil })
	return scene{
		delay:   time.Minute, // the limits are enforced once a minute
		breakIt: func() { s.limitReplays(1000) },
	}
}

// unknownRecording copies a recording to a name that the catalog does not know.
func unknownRecording(s *checkSite) scene {
	s.replay()
	recordings, err := filepath.Glob(filepath.Join(s.disk, "*-*-*-*-*"))
	assert.NoError(s, err)
	if len(recordings) != 1 {
		s.Fatalf("got the recordings %q, want one", recordings)
	}
	copyRecording := func() { assert.NoError(s, os.CopyFS(filepath.Join(s.disk, uuid.NewString()), os.DirFS(recordings[0]))) }
	return scene{breakIt: func() { s.whileOff(copyRecording) }}
}

// episodeOverLimit relies on a station's replay counting as an episode once it has been renamed.
func episodeOverLimit(s *checkSite) scene {
	stream, stop := s.recordedOnAir()
	s.awaitSynced(stream)
	stop()
	var replays struct{ Data []struct{ UUID string } }
	eventually.True(s, "the replay", func() bool {
		s.must("GET", "/../users/me/videos?isLive=false", "", &replays)
		return len(replays.Data) > 0
	})
	s.must("PUT", "/lives/"+stream+"/station", `{"codec":"aac"}`, nil)
	s.must("PUT", "/../videos/"+replays.Data[0].UUID, `{"name":"Jazz hour"}`, nil)
	return scene{
		delay:   time.Minute, // the limits are enforced once a minute
		breakIt: func() { s.limitReplays(1000) },
	}
}

// archiveCheckInterval is how often the check "archive" runs.
const archiveCheckInterval = 30 * time.Second

// archivingStation creates a station that keeps a week of its output.
func (s *checkSite) archivingStation() (stream string) {
	stream, _ = s.newRecordedStream()
	s.must("PUT", "/lives/"+stream+"/station", `{}`, nil)
	s.must("PUT", "/lives/"+stream+"/archive", `{"days":7}`, nil)
	return stream
}

func archiveOverLimit(s *checkSite) scene {
	s.archivingStation()
	return scene{
		delay:   archiveCheckInterval,
		breakIt: func() { s.limitReplays(1 << 30) },
		repair:  func() { s.limitReplays(-1) },
	}
}

func archiveWithoutReplays(s *checkSite) scene {
	live := "/../videos/live/" + s.archivingStation()
	return scene{
		delay:   archiveCheckInterval,
		breakIt: func() { s.must("PUT", live, `{"saveReplay":false}`, nil) },
		repair:  func() { s.must("PUT", live, `{"saveReplay":true}`, nil) },
	}
}

func (s *checkSite) limitReplays(bytes int) {
	var settings map[string]any
	s.must("GET", "/settings", "", &settings)
	settings["replays"].(map[string]any)["maxBytes"] = bytes
	body, err := json.Marshal(settings)
	assert.NoError(s, err)
	s.must("PUT", "/settings", string(body), nil)
}

// fullCaptionJournal pads the journal to the size that days of captions would give it.
func fullCaptionJournal(s *checkSite) scene {
	stream, _ := s.recordedOnAir()
	link := "/../../../closedcaption?cid=" + s.field("key", "PUT", "/lives/"+stream+"/captions", `{"language":"en"}`)
	s.awaitSynced(stream)
	s.guest().must("POST", link, "Good morning.", nil)
	var journals []string
	eventually.NoError(s, "the journal", func() (err error) {
		journals, err = filepath.Glob(filepath.Join(s.cfg.Data, "captions", "*.jsonl"))
		if len(journals) == 0 {
			return errors.Join(errors.New("there is none"), err)
		}
		return nil
	})
	return scene{breakIt: func() {
		assert.NoError(s, os.Truncate(journals[0], 65<<20))
		s.guest().must("POST", link, "Good evening.", nil)
	}}
}

// retypedTalk replaces a refused talk with one that has a similar title and no mark.
func retypedTalk(s *checkSite) scene {
	stream, _ := s.newRecordedStream()
	path := "/lives/" + stream + "/talks"
	s.must("PUT", path, "{"+programOf(`"id":"a","title":"Incident review","doNotRecord":true`)+"}", nil)
	return scene{
		delay: 10 * time.Second, // the check's interval
		breakIt: func() {
			s.must("PUT", path, `{"revision":1,`+programOf(`"id":"b","title":"Incident reviews"`)+"}", nil)
		},
		repair: func() { s.must("POST", path+"/decision", `{"talk":"b","refused":true}`, nil) },
	}
}
