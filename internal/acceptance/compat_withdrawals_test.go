//go:build linux

package acceptance

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestCompatRestrictions restores a release's automatic backup on a new card with the old disk. The
// release's restriction file on that disk must keep the later withdrawals active.
func TestCompatRestrictions(t *testing.T) {
	parallel(t, 10*time.Second)
	forEachReleaseSince(t, state.CommandSet050, testRestrictions)
}

func testRestrictions(t *testing.T, r release) {
	dir, manifest := unpackFixture(t, r)
	card := node.NeverStarted(t)
	assert.NoError(t, os.CopyFS(filepath.Join(card.Data, "recordings"), os.DirFS(filepath.Join(dir, "data", "recordings"))))
	backups := storedFiles(card.Data, ".backup")
	if len(backups) != 1 {
		t.Fatalf("the disk has the backups %q, want one", backups)
	}
	_, err := card.Shoal(waitContext(t), "restore", backups[0])
	assert.NoError(t, err)
	f := startFixture(t, "", card.Data, manifest.IDs)

	f.mustCall(http.MethodGet, f.expand("/api/v1/videos/{restricted}"), nil, nil)
	f.checkRefused(f.node.Anonymous(), f.expand("/api/v1/videos/{restricted}"))
	f.checkRefused(f.node.Anonymous(), f.expand("/api/v1/videos/{deleted}"))
	f.checkRefused(f.node.Anonymous(), f.expand("/api/v1/shoal/control/{old-link}"))
	f.checkRefused(f.WithToken(f.ids["old-token"]), "/api/v1/users/me")
	f.checkRestreamPaused(f.ids["festival"])
	if f.ingestOf(f.ids["festival"]).Key == f.ids["old-key"] {
		t.Error("the replaced stream key is back")
	}
	var kept video
	assert.NoError(t, f.node.Anonymous().Call(waitContext(t), http.MethodGet, f.expand("/api/v1/videos/{kept}"), nil, &kept))
	if r.commands >= state.CommandSet060 && kept.Name != editedTitle { // 0.5.0 did not list texts
		t.Errorf("the title is %q, want %q", kept.Name, editedTitle)
	}
}

// storedFiles returns the automatic backups or the restriction files in a data directory.
func storedFiles(data, suffix string) []string {
	names, _ := filepath.Glob(filepath.Join(data, "recordings", "*", "*"+suffix))
	return names
}

// editedTitle replaces the title of the replay "kept" after the backup.
const editedTitle = "Speech"

// addWithdrawals saves a backup to the fixture's disk, and then withdraws some of what it has.
func (f *fixtureNode) addWithdrawals() {
	festival, in := f.createLive("Festival", map[string]any{"permanentLive": true})
	f.ids["festival"], f.ids["old-key"] = festival.UUID, in.Key
	for _, name := range []string{"kept", "restricted", "deleted"} {
		f.ids[name] = f.recordSpeech("Speech (" + name + ")")
	}
	f.ids["old-link"] = f.replaceControlLink(festival.UUID)
	f.saveIdleRestream(festival.UUID, false)
	var created struct{ Token string }
	f.mustCall(http.MethodPost, "/api/v1/shoal/api-tokens", map[string]any{"name": "Script"}, &created)
	f.ids["old-token"] = created.Token
	f.call("root", "POST /api/v1/shoal/backups", nil)
	f.waitFor("a restriction file", func() bool { return len(storedFiles(f.node.Data, ".restrictions")) > 0 })

	var tokens struct{ Tokens []struct{ ID int64 } }
	f.mustCall(http.MethodGet, "/api/v1/shoal/api-tokens", nil, &tokens)
	f.call("root", fmt.Sprint("DELETE /api/v1/shoal/api-tokens/", tokens.Tokens[0].ID), nil)
	f.replaceControlLink(festival.UUID)
	f.saveIdleRestream(festival.UUID, true)
	f.call("root", "POST /api/v1/shoal/studio/{festival}/key", nil)
	f.call("root", "PUT /api/v1/videos/{restricted}", `{"privacy": 3}`)
	f.call("root", "DELETE /api/v1/videos/{deleted}", nil)
	f.call("root", "PUT /api/v1/videos/{kept}", map[string]any{"name": editedTitle})
}

// recordSpeech records a replay without video, which is small, and returns its UUID.
func (f *fixtureNode) recordSpeech(name string) string {
	v, in := f.createLive(name, nil)
	args := "-f lavfi -i sine=d=3 -c:a aac -b:a 8k -f flv " + f.node.Server() + "/" + in.Key
	runCommand(f.T, testenv.Program(f.T, "ffmpeg"), strings.Fields(args)...)
	f.awaitVideo(v.UUID, "a replay", isReplay)
	return v.UUID
}

// queuedWithdrawals describes what a fixture's board withdrew without its server.
type queuedWithdrawals struct {
	Private, Deleted string // UUIDs of replays that the server has
	Festival         string // UUID of a stream whose restream was turned off
	OldLink          string // key of that stream's replaced control link
	Room             string // UUID of the stream whose program got addedTalk
}

// addedTalk is the ID of an unrecorded talk.
const addedTalk = "added"

// prepareWithdrawals creates what queue withdraws. The line must be up.
func (u *uplink) prepareWithdrawals(h *site, source *encoder.Clip) *queuedWithdrawals {
	record := func(name string) string {
		v, in := h.createLive(name, nil)
		frames := u.publishStamped(in.Key, source)
		h.awaitRecorded(v.UUID, 2)
		h.endStamped(v.UUID, frames)
		h.awaitVideo(v.UUID, "a replay", isReplay)
		return v.UUID
	}
	festival, _ := h.createLive("Festival", map[string]any{"permanentLive": true})
	h.saveIdleRestream(festival.UUID, false)
	return &queuedWithdrawals{
		Private:  record("Sound check"),
		Deleted:  record("Mistake"),
		Festival: festival.UUID,
		OldLink:  h.replaceControlLink(festival.UUID),
	}
}

// queue makes the withdrawals on a board that has no line.
func (w *queuedWithdrawals) queue(h *site, room string) {
	h.mustCall(http.MethodPut, "/api/v1/videos/"+w.Private, map[string]any{"privacy": 3}, nil)
	h.mustCall(http.MethodDelete, "/api/v1/videos/"+w.Deleted, nil, nil)
	h.saveIdleRestream(w.Festival, true)
	h.replaceControlLink(w.Festival)

	w.Room = room
	var program struct {
		Revision int64            `json:"revision"`
		Talks    []map[string]any `json:"talks"`
	}
	h.mustCall(http.MethodGet, w.talksPath(), nil, &program)
	start := time.Date(2030, 5, 18, 9, 0, 0, 0, time.UTC)
	program.Talks = append(program.Talks, map[string]any{
		"id":          addedTalk,
		"title":       "Added without the line",
		"start":       start,
		"end":         start.Add(time.Hour),
		"doNotRecord": true,
	})
	h.mustCall(http.MethodPut, w.talksPath(), program, nil)
}

func (w *queuedWithdrawals) talksPath() string { return "/api/v1/shoal/lives/" + w.Room + "/talks" }

// check checks that the withdrawals, if the fixture has any, are active on a node.
func (w *queuedWithdrawals) check(h *site) {
	h.Helper()
	if w == nil {
		return
	}
	h.mustCall(http.MethodGet, "/api/v1/videos/"+w.Private, nil, nil)
	h.checkRefused(h.node.Anonymous(), "/api/v1/videos/"+w.Private)
	h.checkRefused(h.Account, "/api/v1/videos/"+w.Deleted)
	h.checkRefused(h.node.Anonymous(), "/api/v1/shoal/control/"+w.OldLink)
	h.checkRestreamPaused(w.Festival)

	type talk struct {
		ID          string
		DoNotRecord bool
	}
	var program struct{ Talks []talk }
	h.mustCall(http.MethodGet, w.talksPath(), nil, &program)
	if !slices.Contains(program.Talks, talk{ID: addedTalk, DoNotRecord: true}) {
		h.Errorf("the program lacks the added talk: %+v", program.Talks)
	}
}

// replaceControlLink gives a stream a new control link, and returns its key.
func (h *site) replaceControlLink(stream string) string {
	h.Helper()
	var link struct{ Value struct{ Key string } }
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+stream+"/control", map[string]any{"renew": true}, &link)
	return link.Value.Key
}

// saveIdleRestream saves the only target of a stream that is off the air, or pauses that target.
func (h *site) saveIdleRestream(stream string, paused bool) {
	h.Helper()
	targets := h.restreamTargets(stream)
	if len(targets) == 0 {
		targets = []restreamTarget{{URL: "rtmp://relay.test/live", Key: "key"}}
	}
	targets[0].Paused = paused
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+stream+"/restream", map[string]any{"targets": targets}, nil)
}

func (h *site) restreamTargets(stream string) []restreamTarget {
	h.Helper()
	var reply struct {
		Value struct{ Targets []restreamTarget }
	}
	h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+stream+"/restream", nil, &reply)
	return reply.Value.Targets
}

func (h *site) checkRestreamPaused(stream string) {
	h.Helper()
	targets := h.restreamTargets(stream)
	if len(targets) != 1 || !targets[0].Paused {
		h.Errorf("the restream targets are %+v, want one that is paused", targets)
	}
}

// checkRefused checks that a GET fails with a client error.
func (h *site) checkRefused(a *node.Account, path string) {
	h.Helper()
	err := a.Call(waitContext(h.T), http.MethodGet, path, nil, nil)
	refusal, ok := errors.AsType[*node.StatusError](err)
	if !ok || refusal.Status >= http.StatusInternalServerError {
		h.Errorf("GET %s: got %v, want a refusal", path, err)
	}
}
