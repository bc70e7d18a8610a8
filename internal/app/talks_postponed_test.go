package app_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/sys/damage"
	"shoal/internal/testkit/assert"
)

// releaseHeld gives the node time to release its held recordings, and to recover them.
func (r *talkRoom) releaseHeld() {
	ctx, cancel := context.WithTimeout(r.Context(), 10*time.Second)
	defer cancel()
	r.node.RunTalks(ctx)
	time.Sleep(70 * time.Second)
}

// upgradeWithHold restarts the node with the file in which Shoal 0.4.0 would have noted that the open
// session has the talk "secret".
func (r *talkRoom) upgradeWithHold(latest string) {
	open, err := r.node.RecordingParts().Catalog.OpenSessions(r.Context())
	assert.NoError(r, err)
	file := fmt.Appendf(nil, `{"holds":{%q:{"stream":1,"unrecorded":["secret"],"latest":%q,"sessions":[%q]}},"rescues":null}`,
		r.uuid, latest, open[0].UUID)
	assert.NoError(r, damage.WriteFile(filepath.Join(r.cfg.Data, "postponed-talks.json"), file))
	r.powerCut(time.Second)
	left, _ := filepath.Glob(filepath.Join(r.cfg.Data, "postponed-talks.json*"))
	if len(left) > 0 {
		r.Errorf("files left after the conversion: %v", left)
	}
}

// newRoomWithUnmarkedTalk has recorded the talk "secret" as a part of the talk "one".
func newRoomWithUnmarkedTalk(node *radio) *talkRoom {
	r := newTalkRoom(node)
	r.say("doors", 3)
	r.press("one")
	r.say("doors", 4)
	r.say("one", 6)
	r.say("secret", 6)
	return r
}

func TestHeldRecordingBecomesPrivateReplay(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newRoomWithUnmarkedTalk(node)
		r.upgradeWithHold("three")
		r.expectRewind()
		r.end()
		r.powerCut(time.Second)
		r.releaseHeld()
		held := r.expect("private[doors] private[doors one secret]")[1]
		path, body := r.cutRequest(held, 4)
		r.refuses("POST", path, body, "must not be recorded")
	})
}

func TestHeldTalkStaysUnrecorded(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newRoomWithUnmarkedTalk(node)
		r.upgradeWithHold("secret")
		r.source = r.connect(r.key, true)
		r.say("unwritten", 9)
		r.expectRewind()
		r.press("three")
		r.say("three", 14)
		r.end()
		r.releaseHeld()
		r.expect("private[doors] private[doors one secret] private[three]")
	})
}

func TestPostponedTalksDamaged(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.stop()
		for _, suffix := range []string{"", damage.SpareSuffix} {
			assert.NoError(r, os.WriteFile(filepath.Join(r.cfg.Data, "postponed-talks.json"+suffix), make([]byte, 512), 0o600))
		}
		n, err := app.New(t.Context(), r.cfg, app.Options{Version: "test", Log: slog.New(slog.DiscardHandler)})
		if err == nil {
			n.Close()
		}
		if !errors.As(err, new(*damage.Error)) {
			t.Errorf("start with both copies damaged: %v, want the recovery page", err)
		}
	})
}
