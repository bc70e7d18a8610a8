package timeline

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/media/captions"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestRandomEditsAreUndone applies a few edits, and then asks for the earlier parts in reverse. Each
// step must give back the frames, captions, texts, trims and links.
//
//shoal:test norace
func TestRandomEditsAreUndone(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	for i := range testenv.Scale(2, 30) {
		r := &undoRoom{room: newRoom(t, true), videos: map[string]string{}, isTrimmed: i%2 == 1}
		r.plan("9:00-9:08 one, 9:08-9:20 two, 9:24-9:32 three")
		r.broadcast("9:00-9:02, 9:02-9:10 one, 9:10-9:20 two")
		r.broadcast("9:24-9:32 three")
		r.originals = r.timeline().Parts
		for i, p := range r.originals {
			r.furnish(p, fmt.Sprint("part-", i))
		}
		if r.isTrimmed {
			assert.NoError(t, r.trim(r.originals[2].Video, 2*time.Minute, 8*time.Minute))
		}
		for range testenv.Scale(2, 10) {
			if !r.isAmbiguous {
				r.editAndUndo(random)
			}
		}
	}
}

type undoRoom struct {
	*room
	originals []Part
	isTrimmed bool
	videos    map[string]string // by the start, end and talk that they have had
	// isAmbiguous means that two videos have had the same of those, so only the last edit has one way back.
	isAmbiguous bool
}

func (r *undoRoom) parts() []Part {
	parts := r.timeline().Parts
	for _, p := range parts {
		slot := formatSlot(p.Start, p.End, p.Talk)
		if earlier := r.videos[slot]; earlier != "" && earlier != p.Video {
			r.isAmbiguous = true
		}
		r.videos[slot] = p.Video
	}
	return parts
}

func (r *undoRoom) editAndUndo(random *rand.Rand) {
	frames := r.inventory()
	parts := [][]Part{r.parts()}
	var states []string
	for range 1 + random.IntN(3) {
		states = append(states, r.describeAll())
		edit := randomEdit(random)
		for i := range edit {
			edit[i].Talk = strings.TrimPrefix(edit[i].Talk, "secret")
		}
		r.apply(edit)
		parts = append(parts, r.parts())
		r.checkLinks(r.originals)
		r.checkNoLiveCueAtCuts()
	}
	for i, want := range slices.Backward(states) {
		r.apply(wanted(parts[i]))
		// No undo removes a trim, and a later edit may have brought back one that these parts lacked.
		mayDiffer := r.isTrimmed && i > 0 || r.isAmbiguous && i < len(states)-1
		if got := r.describeAll(); got != want && !mayDiffer {
			r.Fatalf("undoing edit %d of %d gives\n%s\nwant\n%s", i+1, len(states), got, want)
		}
	}
	r.checkInventory(frames)
}

func wanted(parts []Part) (all []WantedPart) {
	for _, p := range parts {
		all = append(all, WantedPart{Start: p.Start, End: p.End, Talk: p.Talk})
	}
	return all
}

// furnish gives a part a title, chapters, a short link, a comment and a playlist entry. It also gets live
// captions in English and written ones in French, with a cue across each possible cut.
func (r *room) furnish(p Part, name string) {
	ctx, description := r.Context(), "About "+name+"\n"
	live, written := []byte(captions.LiveHeader+"\n"), []byte("WEBVTT\n")
	for at := time.Duration(0); at < p.End.Sub(p.Start); at += time.Minute {
		text := fmt.Sprint(name, " at ", at)
		description += fmt.Sprintf("\n%d:00 %s", at/time.Minute, text)
		live = captions.AppendCue(live, at+10*time.Second, at+12*time.Second, text)
		if across := at - 2*time.Second; across > 0 {
			written = captions.AppendCue(written, across, across+5*time.Second, text)
		}
		if across := at + 58*time.Second; at+time.Minute < p.End.Sub(p.Start) {
			live = captions.AppendCue(live, across, across+5*time.Second, "across "+text)
		}
	}
	r.putCaptions(p.Video, "en", live)
	r.putCaptions(p.Video, "fr", written)
	v, err := r.catalog.UpdateVideo(ctx, p.Video, catalog.VideoChange{Name: &name, Description: &description, Tags: &[]string{name}})
	assert.NoError(r, err)
	_, err = r.db.Propose(ctx, catalogtest.SQLCommand{SQL: fmt.Sprintf(`INSERT INTO short_link VALUES ('%[1]s', %[2]d, 1, 1);
		INSERT INTO remark VALUES (%[2]d, '%[3]s', %[2]d, 0, 0, 'alice', '', 'alice', 'Alice', NULL, '', 0, 0, '%[1]s');
		INSERT INTO playlist_video SELECT %[2]d, min(id), %[2]d, %[2]d, 5, NULL FROM playlist`, name, v.ID, v.UUID)})
	assert.NoError(r, err)
}

func (r *room) putCaptions(video, language string, vtt []byte) {
	packed, err := captions.Compress(vtt)
	assert.NoError(r, err)
	assert.NoError(r, r.catalog.PutCaption(r.Context(), video, language, packed))
}

func (r *room) storedCaptions(video, language string) []byte {
	packed, err := r.catalog.Caption(r.Context(), video, language)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	assert.NoError(r, err)
	text, err := captions.Decompress(packed)
	assert.NoError(r, err)
	return text
}

// describeAll returns everything about the parts that undoing an edit must give back.
func (r *room) describeAll() string {
	var text strings.Builder
	for _, p := range r.timeline().Parts {
		v := r.video(p.Video)
		references, err := state.Get(r.Context(), r.db, func(q state.Querier) ([]string, error) {
			return state.List(r.Context(), q, "references", state.ScanColumn[string], `
				SELECT 'link ' || name FROM short_link WHERE video_id = ?1 AND name = ?3 AND any_privacy UNION ALL
				SELECT 'comment ' || text FROM remark WHERE video = ?2 AND text = ?3 UNION ALL
				SELECT 'entry ' || id || ' from ' || start FROM playlist_video WHERE video = ?1 AND start ORDER BY 1`,
				v.ID, v.UUID, strings.Join(v.Tags, ""))
		})
		assert.NoError(r, err)
		if !strings.HasPrefix(v.Name, "part-") { // the others have whatever their media brings along
			references = nil
		}
		fmt.Fprintf(&text, "%s %s, trim %v: %q %q %q %q\n", formatSlot(p.Start, p.End, p.Talk), v.UUID, p.Trim,
			v.Name, v.Description, v.Tags, references)
		fmt.Fprintf(&text, "\t%q\n\t%q\n", r.storedCaptions(v.UUID, "en"), r.storedCaptions(v.UUID, "fr"))
	}
	return text.String()
}

// checkLinks checks that the link of each original that is joined leads to a frame that it had.
func (r *room) checkLinks(originals []Part) {
	r.Helper()
	parts := r.timeline().Parts
	for _, original := range originals {
		if slices.ContainsFunc(parts, func(p Part) bool { return p.Video == original.Video }) {
			continue
		}
		var holder string
		var start time.Duration
		assert.NoError(r, r.db.Read(r.Context(), func(q state.Querier) error {
			return q.QueryRowContext(r.Context(), `SELECT v.uuid, p.start_at FROM joined_video j JOIN joined_place p USING (uuid)
				JOIN video v ON v.id = j.video_id WHERE j.uuid = ?`, original.Video).Scan(&holder, &start)
		}))
		history, err := r.service.Editor.History(r.Context(), holder)
		assert.NoError(r, err)
		var last Period
		for _, f := range slices.Backward(history) {
			if f.Video == original.Video {
				last = formerPeriod(f)
			}
		}
		var at time.Time
		for _, span := range parts[slices.IndexFunc(parts, func(p Part) bool { return p.Video == holder })].Spans {
			if offset := time.Duration(span.Offset) * time.Millisecond; offset <= start {
				at = span.Start.Add(start - offset)
			}
		}
		if at.Before(last.Start) || at.After(last.End) {
			r.Fatalf("the link of %v leads to %v", last, at)
		}
	}
}

// checkNoLiveCueAtCuts checks that no part shows any of a live cue that is also in another.
func (r *room) checkNoLiveCueAtCuts() {
	r.Helper()
	for _, p := range r.timeline().Parts {
		duration := r.video(p.Video).Recordings[0].Duration
		for _, cue := range captions.ParseTrack(captions.Shown(r.storedCaptions(p.Video, "en"))).Cues {
			isShortened := strings.HasPrefix(cue.Text, "across") && cue.End-cue.Start != 5*time.Second
			if isShortened || cue.End > duration {
				r.Fatalf("%s shows %+v", formatSlot(p.Start, p.End, p.Talk), cue)
			}
		}
	}
}

func newTwoTalks(t *testing.T) (*room, []Part) {
	r := newRoom(t, true)
	r.plan("9:00-9:10 one, 9:10-9:20 two, 12:00-12:10 three, 20:00-20:10 four, 20:10-20:20 secret")
	r.broadcast("9:00-9:10 one, 9:10-9:20 two")
	parts := r.expect("9:00-9:10 one +, 9:10-9:20 two +")
	r.furnish(parts[0], "part-one")
	r.furnish(parts[1], "part-two")
	return r, parts
}

func (r *room) expectLink(original string, want string, wantStart time.Duration) {
	r.Helper()
	v, start, err := r.catalog.JoinedInto(r.Context(), original)
	assert.NoError(r, catalog.IgnoreNotFound(err))
	if v.UUID != want || start != wantStart {
		r.Errorf("the link leads to %q at %v, want %q at %v", v.UUID, start, want, wantStart)
	}
	got, err := shortlinks.New(r.db, r.db).Resolve(r.Context(), "part-two")
	assert.NoError(r, err)
	if got != want {
		r.Errorf("the short link leads to %q, want %q", got, want)
	}
}

func TestJoinedLinkFollowsItsTalk(t *testing.T) {
	t.Parallel()
	r, parts := newTwoTalks(t)
	r.apply(parseSlots("9:00-9:20 one"))
	r.expectLink(parts[1].Video, parts[0].Video, 10*time.Minute)
	assert.NoError(t, r.trim(parts[0].Video, 0, 9*time.Minute))
	r.expectLink(parts[1].Video, "", 0)
	assert.NoError(t, r.trim(parts[0].Video, 0, 0))

	r.apply(parseSlots("9:02-9:20 one"))
	r.expectLink(parts[1].Video, parts[0].Video, 8*time.Minute)

	// The cut need not be where it was.
	preview := r.apply(parseSlots("9:02-9:11 one, 9:11-9:20 two"))
	back := r.expect("9:00-9:02, 9:02-9:11 one +, 9:11-9:20 two +")[2]
	if !preview.Parts[1].Returns || back.Video != parts[1].Video || back.Title != "part-two" {
		t.Errorf("got %+v after the preview %+v, want the second video back", back, preview)
	}
	if got := r.video(back.Video).Description; !strings.Contains(got, "\n0:00 part-two at 1m0s\n1:00 part-two at 2m0s\n") {
		t.Errorf("the chapters are not at their frames: %q", got)
	}
}

func TestJoinedVideoReturnsToNoNewViewers(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(r *room, joined string)
		split  string
	}{
		"restricted": {func(r *room, joined string) { r.setPrivacy(joined, catalog.Unlisted) }, "9:10-9:20 two"},
		"trimmed":    {func(r *room, joined string) { assert.NoError(r, r.trim(joined, 0, 9*time.Minute)) }, "9:10-9:20 two"},
		"no talk":    {func(*room, string) {}, "9:10-9:20"},
		"refused":    {func(*room, string) {}, "9:10-9:20 secret"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, parts := newTwoTalks(t)
			r.apply(parseSlots("9:00-9:20 one"))
			tt.change(r, parts[0].Video)
			r.apply(parseSlots("9:00-9:10 one, " + tt.split))
			if back := r.timeline().Parts[1]; back.Video != parts[1].Video || back.Privacy != int(catalog.Private) {
				t.Errorf("got %+v, want the second video back as a private one", back)
			}
		})
	}
}

func TestEarlierTalkGetsItsTextsBack(t *testing.T) {
	t.Parallel()
	r, parts := newTwoTalks(t)
	before := r.describeAll()
	if got := r.apply(parseSlots("9:00-9:10 three")).Parts[0]; got.Title != "three" || got.FormerTitle != "part-one" {
		t.Errorf("the preview has %+v, want both titles", got)
	}
	r.apply(wanted(parts))
	if got := r.describeAll(); got != before {
		t.Errorf("got\n%s\nwant\n%s", got, before)
	}
}

func TestChaptersReturnAcrossGap(t *testing.T) {
	t.Parallel()
	r := newRoom(t, true)
	r.plan("9:00-9:10 one, 9:14-9:30 two, 12:00-12:10 three")
	r.broadcast("9:00-9:10 one")
	r.broadcast("9:14-9:30 two")
	parts := r.timeline().Parts
	r.furnish(parts[1], "part-two")
	before := r.video(parts[1].Video).Description
	for _, edit := range []string{"9:05-9:30 two", "9:05-9:30 three", "9:14-9:30 two"} {
		r.apply(parseSlots(edit))
	}
	if got := r.video(parts[1].Video).Description; got != before {
		t.Errorf("got %q, want %q", got, before)
	}
}

func TestCaptionsAfterRefusedPartReturn(t *testing.T) {
	t.Parallel()
	r, parts := newTwoTalks(t)
	before := r.storedCaptions(parts[1].Video, "en")
	r.apply(parseSlots("9:10-9:12 secret, 9:12-9:20 two"))
	if got := string(r.storedCaptions(parts[1].Video, "en")); strings.Contains(got, "\npart-two at 2m0s") {
		t.Errorf("the talk has the words that trail the refused one: %q", got)
	}
	r.apply(wanted(parts))
	if got := r.storedCaptions(parts[1].Video, "en"); string(got) != string(before) {
		t.Errorf("got %q, want %q", got, before)
	}
}

func TestCaptionOfDeletedPartStaysHidden(t *testing.T) {
	t.Parallel()
	r, parts := newTwoTalks(t)
	r.apply(parseSlots("9:00-9:04 one, 9:04-9:07, 9:07-9:10"))
	_, err := r.catalog.DeleteVideo(t.Context(), r.timeline().Parts[1].Video)
	assert.NoError(t, err)
	r.apply(parseSlots("9:00-9:10 one"))
	if got := string(r.storedCaptions(parts[0].Video, "en")); strings.Contains(got, "across part-one at 3m") {
		t.Errorf("a cue has words of the deleted part: %q", got)
	}
}

func TestPreviewNamesWhatGoesOffline(t *testing.T) {
	t.Parallel()
	for private := range 2 {
		r, parts := newTwoTalks(t)
		r.service.Copies = func(_ context.Context, video string) ([]string, error) { return []string{"at " + video}, nil }
		r.setPrivacy(parts[private].Video, catalog.Private)
		preview := r.apply(parseSlots("9:00-9:20 one"))
		if preview.Removed[0].LosesAudience != (private == 0) || preview.Parts[0].BecomesPrivate != (private == 1) {
			t.Errorf("with talk %d private, the preview is %+v", private+1, preview)
		}
		if len(preview.Copies) != 2 || preview.Copies[1].Account != "at "+parts[1].Video {
			t.Errorf("the preview names the copies %+v, want those of both talks", preview.Copies)
		}
	}
}
