//go:build linux

package acceptance

import (
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/testenv"
)

// TestMoveCutWithBoardOff moves a cut on the public server after the board has been packed away.
func TestMoveCutWithBoardOff(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, 2*time.Minute)
	v := newVenueStudio(t)
	room, in := v.hall.createLive("Main hall", map[string]any{"absenceTimeout": 900})
	now := v.hall.saveNamedTalks(room.UUID, "one", "two") + "/now"
	v.hall.mustCall(http.MethodPut, now, map[string]any{"talk": "one"}, nil)
	stop, _ := v.encode(in.Key)
	v.hall.awaitRecorded(room.UUID, 8)
	v.hall.mustCall(http.MethodPut, now, map[string]any{"talk": "two"}, nil)
	v.hall.awaitTalks(room.UUID, "one")
	v.hall.awaitRecorded(room.UUID, 4)
	v.hall.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+room.UUID+"/end", nil, nil)
	stop()
	replays := v.world.awaitTalks(room.UUID, "one", "two")
	v.awaitReply(v.hall, "/appliance/board", `"uploads":0`)

	decode := func() (frames mediacheck.Decoded) {
		assert.NoError(t, v.serverHost.Do(func() { frames = v.world.decodeTalks(replays) }))
		return frames
	}
	recordings := func(data string) []string {
		dirs, err := filepath.Glob(filepath.Join(data, "recordings", "????????-*"))
		assert.NoError(t, err)
		for i := range dirs {
			dirs[i] = filepath.Base(dirs[i])
		}
		return dirs
	}
	before := decode()
	v.board.Kill()
	v.awaitReply(v.world, "/nodes", `"alive":false`)

	path := "/api/v1/shoal/videos/" + replays[1].UUID + "/cut"
	var cut struct{ Version, State string }
	v.world.mustCall(http.MethodGet, path, nil, &cut)
	v.world.mustCall(http.MethodPost, path, map[string]any{"offset": -3000, "version": cut.Version}, nil)
	v.awaitReply(v.world, "/videos/"+replays[1].UUID+"/cut", `"state":"idle"`)
	moved := v.world.awaitTalks(room.UUID, "one", "two")
	if moved[0].Duration >= replays[0].Duration {
		t.Fatalf("the first talk lasts %v s, as before the move", moved[0].Duration)
	}
	if after := decode(); after != before {
		t.Errorf("the server has %+v after the move, want %+v", after, before)
	}

	v.startBoard()
	v.world.waitFor("both nodes have only the new recordings", func() bool {
		onServer := recordings(v.server.Data)
		return len(onServer) == 2 && slices.Equal(recordings(v.board.Data), onServer)
	})
	if after := decode(); after != before {
		t.Errorf("the server has %+v after the board's return, want %+v", after, before)
	}
}
