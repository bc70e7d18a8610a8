package app_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/sys/damage"
)

// postpone restarts the node, which cannot start a talk until the encoder is back.
func (r *talkRoom) postpone(talk string) {
	r.Helper()
	r.powerCut(time.Second)
	r.refuses("PUT", r.api+"/now", `{"talk": "`+talk+`"}`, "stays private")
}

func (r *talkRoom) runTalks() (stop func()) {
	ctx, cancel := context.WithCancel(r.Context())
	done := make(chan struct{})
	go func() { r.node.RunTalks(ctx); close(done) }()
	return func() { cancel(); <-done }
}

// expectRescued waits for recovery, which must create one video with only the given talks.
func (r *talkRoom) expectRescued(talks ...string) talkReplay {
	r.Helper()
	time.Sleep(70 * time.Second)
	videos, err := r.node.RecordingParts().Catalog.RecoveredVideos(r.Context())
	if len(videos) != 1 {
		r.Fatalf("recovered videos: %v (%v), want one", videos, err)
	}
	v := talkReplay{UUID: videos[0]}
	if got := titlesIn(r.original(v)); !slices.Equal(got, talks) {
		r.Errorf("the recovered video has %v, want only %s", got, talks)
	}
	return v
}

// TestRescueShortTalk ends the broadcast before the rollover that follows an unrecorded talk.
func TestRescueShortTalk(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newTalkRoom(node)
		defer r.runTalks()()
		r.say("doors", 5)
		r.press("secret")
		r.say("secret", 8)
		r.press("three")
		r.say("three", 3)
		r.end()
		r.expectRescued("three")
	})
}

// TestRescueShortBroadcast runs a whole broadcast between two attempts to release a hold.
func TestRescueShortBroadcast(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 5)
		r.press("secret")
		r.say("secret", 9)
		r.postpone("three")
		r.end()
		r.source = r.connect(r.key, true)
		r.say("three", 4)
		r.end()
		defer r.runTalks()()
		r.expectRescued("three")
	})
}

func TestHoldAfterUnrecordedTalk(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newCaptionedRoom(node)
		r.say("doors", 5)
		r.press("secret")
		r.say("secret", 9)
		r.post("", "Confidential.")
		r.say("secret", 6)
		r.postpone("three")
		r.source = r.connect(r.key, true)
		r.say("three", 7)
		r.post("", "Confidential and late.")
		r.say("three", 45)
		r.post("", "Public.")
		r.say("three", 3)
		r.end()
		time.Sleep(70 * time.Second) // the lifecycle has looked at the disk
		defer r.runTalks()()
		rescued := r.expectRescued("three")
		time.Sleep(20 * time.Second)
		r.call("PUT", "/api/v1/videos/"+rescued.UUID, `{"privacy": 1}`, nil)
		if got := r.track(rescued, "en"); strings.Contains(got, "Confidential") || !strings.Contains(got, "Public") {
			t.Errorf("captions of the recovered video: %s", got)
		}
	})
}

func TestHoldBetweenTalks(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 3)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 6)
		r.press("")
		r.say("one", 7)
		r.postpone("secret")
		r.source = r.connect(r.key, true)
		r.say("secret", 12)
		r.end()
		path, body := r.cutRequest(r.expect("private[doors] Talk one[doors one] private[one secret]")[2], 10)
		r.refuses("POST", path, body, "must not be recorded")
	})
}

func TestHoldFileDamaged(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		corrupt := func(suffix string) {
			r.must(os.WriteFile(filepath.Join(r.cfg.Data, "postponed-talks.json"+suffix), make([]byte, 512), 0o600))
		}
		r.say("doors", 3)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 6)
		r.postpone("secret")
		corrupt("")
		r.powerCut(time.Second)
		r.source = r.connect(r.key, true)
		r.say("secret", 7)
		r.end()
		r.expect("private[doors] private[doors one secret]")

		r.stop()
		corrupt("")
		corrupt(damage.SpareSuffix)
		n, err := app.New(t.Context(), r.cfg, app.Options{Version: "test", Log: slog.New(slog.DiscardHandler)})
		if err == nil {
			n.Close()
		}
		if !errors.As(err, new(*damage.Error)) {
			t.Errorf("start with both copies damaged: %v, want the recovery page", err)
		}
	})
}
