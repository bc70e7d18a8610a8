package replica

import (
	"context"
	"errors"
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
