//go:build linux

package acceptance

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// reportedTalk is an entry of the event report.
type reportedTalk struct {
	Title, Speakers string
	Peak            int
	Watched         float64
}

func (h *site) eventReport() []reportedTalk {
	var report struct{ Talks []reportedTalk }
	h.mustCall(http.MethodGet, "/api/v1/shoal/event-report", nil, &report)
	return report.Talks
}

// archived downloads a video's ZIP file, and returns one of its entries.
func (h *site) archived(uuid, name string) []byte {
	h.Helper()
	resp, err := h.Send(waitContext(h.T), http.MethodGet, "/api/v1/shoal/archive.zip?videos="+uuid, nil, nil, 0)
	assert.NoError(h.T, err)
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		h.Fatalf("status %d, %v: %.200q", resp.StatusCode, err, data)
	}
	archive, err := zip.NewReader(bytes.NewReader(data), resp.ContentLength)
	assert.NoError(h.T, err)
	file, err := fs.ReadFile(archive, name)
	assert.NoError(h.T, err)
	return file
}

// TestAfterwardsWithoutServer gives a talk on a board whose line is down. Its details and its audience
// must survive a power cut, and reach the server later.
func TestAfterwardsWithoutServer(t *testing.T) {
	parallel(t, 30*time.Second)
	d := newOfflineDay(t, newPairedVenue(t))
	d.net.Isolate(d.boardHost)
	d.hall = d.rebootBoard()
	room := d.create("Workshop")
	talks, now := "/api/v1/shoal/lives/"+room+"/talks", time.Now()
	talk := map[string]any{"id": "a", "title": "Tides", "speakers": "Harbor pilots", "abstract": "How currents shift.", "start": now, "end": now}
	d.hall.mustCall(http.MethodPut, talks, map[string]any{"talks": []any{talk}}, nil)
	d.hall.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": "a"}, nil)
	d.publish(room)
	for i := range 3 {
		d.hall.mustCall(http.MethodPost, "/api/v1/videos/"+room+"/views", map[string]any{"currentTime": 1, "sessionId": fmt.Sprint("viewer", i)}, nil)
	}
	counted := func(talk reportedTalk) bool {
		return talk.Peak == 3 && talk.Watched > 0 && talk.Speakers == "Harbor pilots"
	}
	d.hall.waitFor("the audience", func() bool { return slices.ContainsFunc(d.hall.eventReport(), counted) })
	d.hall.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+room+"/end", nil, nil)
	replay := d.hall.awaitTalks(room, "Tides")[0].UUID
	d.hall.waitFor("the audience to be queued", func() bool {
		queue, _ := os.ReadFile(filepath.Join(d.board.Data, "cluster", "offline.journal"))
		return bytes.Contains(queue, []byte("attendance.save"))
	})

	d.hall = d.rebootBoard()
	var found struct{ Total int }
	d.hall.mustCall(http.MethodGet, "/api/v1/search/videos?search=pilots", nil, &found)
	d.hall.mustCall(http.MethodPut, "/api/v1/videos/"+replay, map[string]any{"privacy": 3}, nil)
	report, file := d.hall.eventReport(), d.hall.archived(replay, "Tides.mp4")
	if found.Total != 1 || !slices.ContainsFunc(report, counted) {
		t.Errorf("after the power cut, search finds %d videos, and the report is %+v", found.Total, report)
	}
	frames := d.identifyFrames(file)
	if len(frames) != 1 || !bytes.Contains(file, []byte("How currents shift.")) {
		t.Errorf("the file has the frames %v, or lacks its tags", frames)
	}

	d.net.Heal()
	d.world.waitFor("the report", func() bool { return slices.Equal(d.world.eventReport(), report) })
	d.awaitUpload(replay)
	if got := d.identifyFrames(d.world.archived(replay, "Tides.mp4")); !slices.Equal(got, frames) {
		t.Errorf("the server's file has the frames %v, want %v", got, frames)
	}
}
