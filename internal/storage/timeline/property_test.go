package timeline

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/trim"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestRandomEdits checks after each of many edits and kills that every segment of every rendition is in
// exactly one part, at its time of day, and has no viewer whom it lacked before. The languages must
// stay in sync, and a deleted one must not return.
//
//shoal:test norace
func TestRandomEdits(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	r := newInterpretedRoom(t)
	r.plan("9:00-9:08 one, 9:08-9:12 secret, 9:12-9:20 two, 9:24-9:32 three")
	r.broadcast("9:00-9:02, 9:02-9:14 one, 9:14-9:20 two")
	r.broadcast("9:24-9:32 three")
	privacies := []catalog.Privacy{catalog.Public, catalog.Public, catalog.Unlisted, catalog.Internal, catalog.Private}
	kills := 0
	edits := testenv.Scale(12, 1000)
	for i := range edits {
		parts := r.timeline().Parts
		if i == edits/2 || i == edits*3/4 {
			r.deleteLanguage(parts[random.IntN(len(parts))].Video, german)
		}
		r.setPrivacy(parts[random.IntN(len(parts))].Video, privacies[random.IntN(len(privacies))])
		start := time.Duration(random.IntN(3)) * time.Minute
		err := r.trim(parts[random.IntN(len(parts))].Video, start, time.Duration(random.IntN(2))*(start+2*time.Minute))
		if !errors.Is(err, trim.ErrEmpty) {
			assert.NoError(t, err)
		}
		before := r.inventory()
		preview, err := r.submit(randomEdit(random))
		assert.NoError(t, err)
		for r.killAfter.Store(random.Int64N(60)); r.work(); kills++ {
			r.restart()
			r.checkInventory(before)
		}
		r.checkInventory(before)
		r.checkLanguages()
		after := r.timeline()
		if after.Edit.State != StateIdle {
			t.Fatalf("the edit has ended with %+v", r.service.Editor.Recuts.Progress(r.stream.UUID))
		}
		for _, want := range preview.Parts {
			matches := func(p Part) bool {
				isSame := p.Start.Equal(want.Start) && p.End.Equal(want.End) && (want.Video == "" || p.Video == want.Video)
				return isSame && p.Talk == want.Talk && p.Title == want.Title && p.Privacy == want.Privacy
			}
			if !slices.ContainsFunc(after.Parts, matches) {
				t.Fatalf("the preview has %+v, but the parts are %+v", want, after.Parts)
			}
		}
	}
	if kills < 2 {
		t.Errorf("only %d kills", kills)
	}
}

// randomEdit returns parts that cover some of the room's time. The first has media.
func randomEdit(random *rand.Rand) (all []WantedPart) {
	talks := []string{"", "", "one", "two", "three", "secret"}
	at := clock("9:00").Add(time.Duration(random.IntN(18*60)) * time.Second)
	for range 1 + random.IntN(4) {
		end := at.Add(time.Duration(70+random.IntN(12*60)) * time.Second)
		all = append(all, WantedPart{Start: at, End: end, Talk: talks[random.IntN(len(talks))]})
		at = end.Add(time.Duration(random.IntN(2)*random.IntN(180)) * time.Second)
	}
	return all
}

// place is where a segment is, and who may watch it.
type place struct {
	at      time.Time
	viewers catalog.Privacy
}

type segmentID struct {
	rendition media.RenditionID
	number    uint64
}

// inventory reads all media of all parts.
func (r *room) inventory() map[segmentID]place {
	found := map[segmentID]place{}
	parts := r.timeline().Parts
	for _, part := range parts {
		session := r.video(part.Video).Recordings[0].Session
		rec, err := r.service.Files.Open(session)
		assert.NoError(r, err)
		visible, err := r.service.Editor.Section(session)
		assert.NoError(r, err)
		times := timesOf(r, rec, part)
		for _, id := range rec.Renditions() {
			for _, run := range rec.Runs(id) {
				for _, number := range r.numbersIn(rec, run) {
					p := place{at: times[number], viewers: catalog.Private}
					if visible.Contains(recording.Position{Epoch: run.Epoch, Number: number}) {
						p.viewers = catalog.Privacy(part.Privacy)
					}
					if run.Language.Interpreted != isInterpreted(id, number) {
						r.Fatalf("segment %d of %s is in the run %+v", number, id, run)
					}
					if _, seen := found[segmentID{id, number}]; seen {
						r.Fatalf("segment %d of %s exists twice", number, id)
					}
					found[segmentID{id, number}] = p
				}
			}
		}
	}
	dirs, err := os.ReadDir(r.recordings())
	assert.NoError(r, err)
	if len(dirs) != len(parts) {
		r.Fatalf("%d parts have the directories %v", len(parts), dirs)
	}
	return found
}

// timesOf returns the times of day at which a page would show a part's segments.
func timesOf(r *room, rec *recording.Recording, part Part) map[uint64]time.Time {
	points, _, err := rec.CutPoints()
	assert.NoError(r, err)
	times := map[uint64]time.Time{}
	for _, p := range points {
		for _, span := range part.Spans {
			if offset := time.Duration(span.Offset) * time.Millisecond; offset <= p.Time {
				times[p.Number] = span.Start.Add(p.Time - offset)
			}
		}
	}
	return times
}

// numbersIn returns the numbers that a run's media has.
func (r *room) numbersIn(rec *recording.Recording, run recording.Run) (all []uint64) {
	content, err := os.ReadFile(filepath.Join(rec.Dir(), run.Name+".mp4"))
	assert.NoError(r, err)
	segments, err := rec.Segments(run, 0, rec.Len(run))
	assert.NoError(r, err)
	for _, s := range segments {
		all = append(all, binary.BigEndian.Uint64(content[s.Offset+s.Size-8:]))
	}
	return all
}

func (r *room) checkInventory(before map[segmentID]place) {
	r.Helper()
	after := r.inventory()
	for _, rendition := range r.renditions {
		for number := uint64(1); number < r.segment; number++ {
			id := segmentID{rendition, number}
			now, exists := after[id]
			_, existed := before[id]
			mustExist := hasSegment(rendition, number) && (existed || rendition != german)
			if exists != mustExist || !now.at.Equal(before[id].at) || now.viewers.MorePublicThan(before[id].viewers) {
				r.Fatalf("segment %v was %v, and is %v", id, before[id], now)
			}
		}
	}
}
