package replica

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

// deletedLanguages stands in for package replaylanguages, which imports this one.
type deletedLanguages map[string][]media.RenditionID

func (d deletedLanguages) Deleted(context.Context) (map[string][]media.RenditionID, error) {
	return d, nil
}

func (d deletedLanguages) IsDeleted(session string, id media.RenditionID) bool {
	return slices.Contains(d[session], id)
}

var french, german = recording.LanguageID("fr"), recording.LanguageID("de")

// recordLanguages adds two languages to a recording. Replication does not look at their tracks.
func (c *cluster) recordLanguages(n *node, session string) {
	dir := must(n.store.Begin(session))(c.t)
	all := clip(c.t, 7)
	for _, id := range []media.RenditionID{french, german} {
		run := recording.RunOf(media.Main, all[0])
		run.Rendition = id
		w := must(recording.Create(dir, run, all[0].Init.Data[media.Main]))(c.t)
		for _, s := range all {
			w.AddPart(s.Parts[0])
			assert.NoError(c.t, w.EndSegment(s))
		}
		assert.NoError(c.t, errors.Join(w.Close(), n.store.MarkFinished(session)))
	}
}

func (c *cluster) filesOn(id, session string) string {
	dir := must(c.nodes[id].store.Recording(session))(c.t)
	return strings.Join(must(filepath.Glob(filepath.Join(dir, "*")))(c.t), " ")
}

func expectLanguages(t *testing.T, place, files string, want ...media.RenditionID) {
	t.Helper()
	for _, id := range []media.RenditionID{french, german} {
		if strings.Contains(files, string(id)) != slices.Contains(want, id) {
			t.Errorf("%s should have the languages %v, but has: %s", place, want, files)
		}
	}
}

// A standby follows a language while it is recorded, in one run, and gets the rest after the end.
func TestBackfillLanguages(t *testing.T) {
	c := newCluster(t, "a", "b")
	ingest, standby, live := c.nodes["a"], c.nodes["b"], c.begin()
	c.record(ingest, live.session, 7, 0, length)
	c.record(standby, live.session, 7, 0, length-1) // it lags behind
	dir := must(ingest.store.Begin(live.session))(t)
	standbyDir := must(standby.store.Begin(live.session))(t)
	all := clip(t, 7)
	run := recording.RunOf(media.Main, all[0])
	run.Rendition = french
	w := must(recording.Create(dir, run, all[0].Init.Data[media.Main]))(t)
	record := func(segments []*media.Segment) {
		for _, s := range segments {
			w.AddPart(s.Parts[0])
			assert.NoError(t, w.EndSegment(s))
		}
	}
	backfill := func() error { return standby.BackfillLanguages(t.Context(), live.session, "a") }
	expectSameFiles := func(when string) {
		t.Helper()
		for _, name := range []string{w.Run().Name + ".mp4", w.Run().Name + ".idx"} {
			got, want := must(os.ReadFile(filepath.Join(standbyDir, name)))(t), must(os.ReadFile(filepath.Join(dir, name)))(t)
			if !bytes.Equal(got, want) {
				t.Errorf("%s, the standby's %s differs: it has %d of %d bytes", when, name, len(got), len(want))
			}
		}
	}
	setCut := func(limit int64) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.cut = limit
	}

	record(all[:2])
	assert.NoError(t, backfill())
	expectSameFiles("at first")
	record(all[2 : length-3])
	setCut(2000)
	if backfill() == nil {
		t.Error("a backfill over a broken stream succeeded")
	}
	setCut(0)
	for range 2 { // the second time there is nothing to fetch
		assert.NoError(t, backfill())
		expectSameFiles("after the run has grown")
	}
	assert.NoError(t, os.Truncate(filepath.Join(standbyDir, w.Run().Name+".mp4"), w.Run().InitSize))
	record(all[length-3 : length-2])
	assert.NoError(t, backfill())
	expectSameFiles("after damage to the copy")
	if got := c.segmentsOn(standby, live.session); len(got) != length-1 {
		t.Errorf("the main rendition has changed: %v", got)
	}

	record(all[length-2:])
	assert.NoError(t, errors.Join(w.Close(), ingest.store.MarkFinished(live.session), standby.store.MarkFinished(live.session)))
	c.end(live, 2*length*time.Second)
	c.rounds(3)
	rec, segments := must(standby.store.Open(live.session))(t), 0
	for _, run := range rec.Runs(french) {
		segments += rec.Len(run)
	}
	if segments != len(all) {
		t.Errorf("after the end, the standby has %d of %d segments", segments, len(all))
	}
}

// TestDeletedLanguageLeavesReplicas deletes a language while one of its holders is off.
func TestDeletedLanguageLeavesReplicas(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.record(c.nodes["b"], b.session, 7, 0, length) // a standby records no languages
	c.recordLanguages(c.nodes["a"], b.session)
	c.end(b, 2*length*time.Second)
	c.rounds(3)
	expectLanguages(t, "the standby", c.filesOn("b", b.session), french, german)

	c.setUnreachable("b", true)
	c.deleted[b.session] = []media.RenditionID{french}
	if got := must(c.nodes["b"].Open(b.session))(t).Renditions(); slices.Contains(got, french) {
		t.Errorf("before its files are erased, the recording shows %v", got)
	}
	c.rounds(2)
	c.setUnreachable("b", false)
	c.rounds(3)
	for _, replica := range must(c.nodes["a"].replicasOf(t.Context(), b.session))(t) {
		expectLanguages(t, replica.Node, c.filesOn(replica.Node, b.session), german)
		if size := c.nodes[replica.Node].store.Size(b.session); !replica.Complete || replica.Bytes != size {
			t.Errorf("%d bytes are registered as %+v", size, replica)
		}
	}
}

// TestDeletedLanguageLeavesBucket deletes a language of a recording that only the bucket has.
func TestDeletedLanguageLeavesBucket(t *testing.T) {
	a := newArchiveCluster(t, "a")
	b := a.begin()
	a.record(a.nodes["a"], b.session, 7, 0, length)
	a.recordLanguages(a.nodes["a"], b.session)
	a.end(b, 2*length*time.Second)
	a.settle(2)
	expectLanguages(t, "the bucket", a.stored(""), french, german)

	n := a.restart("a", true)
	n.full = true
	rec := must(n.Open(b.session))(t)
	a.deleted[b.session] = []media.RenditionID{french}
	if got := rec.Renditions(); !slices.Equal(got, []media.RenditionID{media.Main, german}) {
		t.Errorf("an open recording shows %v", got)
	}
	a.settle(2)
	expectLanguages(t, "the bucket", a.stored(""), german)

	n.full = false
	a.now = a.now.Add(auditInterval)
	a.settle(4)
	expectLanguages(t, "the new replica", a.filesOn("a", b.session), german)
	if log := a.logs.text.String(); strings.Contains(log, "corrupt") {
		t.Errorf("the audit found damage: %s", log)
	}
}
