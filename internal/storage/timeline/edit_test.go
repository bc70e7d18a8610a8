package timeline

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/media/captions"
	"shoal/internal/testkit/assert"
)

func (r *room) expectRefusal(parts []WantedPart, want error) {
	r.Helper()
	if _, err := r.submit(parts); !errors.Is(err, want) {
		r.Errorf("got %v, want %v", err, want)
	}
}

func TestUnrecordedTalkThatNobodyStarted(t *testing.T) {
	t.Parallel()
	r := newRoom(t, true)
	r.plan("9:00-9:10 one, 9:10-9:20 secret, 9:20-9:30 two")
	r.broadcast("9:00-9:30")
	r.expect("9:00-9:30 !")
	// Only the first talk is cut out, so the rest stays suspect whichever talk it is given.
	r.apply(parseSlots("9:00-9:10 one"))
	r.apply(parseSlots("9:10-9:30 two"))
	parts := r.expect("9:00-9:10 one, 9:10-9:30 two !")
	if !parts[0].Publishable || parts[1].Publishable {
		t.Errorf("got %+v, want only the first part publishable", parts)
	}
	r.apply(parseSlots("9:10-9:21 secret, 9:21-9:30 two"))
	parts = r.expect("9:00-9:10 one, 9:10-9:21 secret !, 9:21-9:30 two !")
	if !parts[2].MayContainRefusedTalk || parts[2].Publishable {
		t.Errorf("got %+v, want the refused talk's neighbor marked", parts[2])
	}
	r.setPrivacy(parts[2].Video, catalog.Public)

	wider := parseSlots("9:20-9:30 two")
	wider[0].KeepPrivacy = true
	r.expectRefusal(wider, errUnrecorded)
	r.apply(parseSlots("9:10-9:30 two"))
	r.expect("9:00-9:10 one, 9:10-9:30 two !")
}

// expectSuspicions checks the edges of the suspicions that mark each part.
func (r *room) expectSuspicions(want ...string) {
	r.Helper()
	var got []string
	for _, p := range r.timeline().Parts {
		recording := r.video(p.Video).Recordings[0].Session
		all, err := state.Get(r.Context(), r.db, func(q state.Querier) ([]talks.StoredSuspicion, error) {
			return talks.Suspicions(r.Context(), q, recording)
		})
		assert.NoError(r, err)
		edges := ""
		for _, s := range all {
			if s.Marks {
				edges += string(s.Edge)
			}
		}
		got = append(got, edges)
	}
	if !slices.Equal(got, want) {
		r.Errorf("got the suspicions %q, want %q", got, want)
	}
}

func TestMarkFollowsTheMedia(t *testing.T) {
	t.Parallel()
	r := newRoom(t, true)
	r.plan("9:00-9:10 one, 9:10-9:20 two, 9:20-9:30 secret")
	r.broadcast("9:00-9:10 one, 9:10-9:25 two")
	screen := func() { assert.NoError(t, r.talks.Screen(t.Context(), r.stream.ID, r.db.Now())) }
	screen()
	parts := r.expect("9:00-9:10 one +, 9:10-9:25 two !")
	r.expectSuspicions("", "end")

	// A public video cannot gain suspect media and stay public.
	wider := parseSlots("9:00-9:11 one")
	wider[0].KeepPrivacy = true
	r.expectRefusal(wider, errUnrecorded)
	r.apply(parseSlots("9:00-9:09 one, 9:09-9:25 two"))
	r.expect("9:00-9:09 one +, 9:09-9:25 two !")
	r.expectSuspicions("", "end")

	// A review outlasts the edits that keep its trim.
	assert.NoError(t, r.trim(parts[1].Video, 0, 11*time.Minute))
	r.setPrivacy(parts[1].Video, catalog.Public)
	r.apply(parseSlots("9:00-9:10 one, 9:10-9:25 two"))
	screen()
	r.expect("9:00-9:10 one +, 9:10-9:25 two +")

	// What the reviewer has cut away is marked again.
	r.apply(parseSlots("9:10-9:20 two"))
	screen()
	r.expect("9:00-9:10 one +, 9:10-9:20 two +, 9:20-9:25 !")
	r.apply(parseSlots("9:10-9:25 two"))
	r.expect("9:00-9:10 one +, 9:10-9:25 two !")
	r.expectSuspicions("", "end")
}

func TestOnlyNeighborsOfRefusedPartStayMarked(t *testing.T) {
	t.Parallel()
	r := newRoom(t, true)
	r.plan("9:00-9:10 one, 9:10-9:20 two, 9:20-9:30 secret, 9:30-9:40 three")
	r.broadcast("9:00-9:40")
	assert.NoError(t, r.talks.Screen(t.Context(), r.stream.ID, r.db.Now()))
	r.expectSuspicions("anywhere")
	r.apply(r.timeline().Proposal.Parts)
	assert.NoError(t, r.talks.Screen(t.Context(), r.stream.ID, r.db.Now()))
	r.expectSuspicions("", "end", "anywhere", "start")
}

func TestLaterRefusalWithdrawsPart(t *testing.T) {
	t.Parallel()
	r := newRoom(t, true)
	r.plan("9:00-9:10 one, 9:10-9:30 two")
	r.broadcast("9:00-9:30")
	r.apply(r.timeline().Proposal.Parts)
	for _, p := range r.timeline().Parts {
		r.setPrivacy(p.Video, catalog.Public)
	}
	program, err := r.talks.Get(t.Context(), r.stream.ID)
	assert.NoError(t, err)
	program.Talks[0].DoNotRecord = true
	r.saveProgram(program.Talks)
	r.expect("9:00-9:10 one !, 9:10-9:30 two +")
}

func TestAudienceAndTrim(t *testing.T) {
	t.Parallel()
	r := newRoom(t, true)
	r.plan("9:05-9:20 one, 9:20-9:30 two")
	r.broadcast("9:00-9:05, 9:05-9:20 one, 9:20-9:30 two")
	before := r.expect("9:00-9:05, 9:05-9:20 one +, 9:20-9:30 two +")
	assert.NoError(t, r.trim(before[2].Video, 0, 8*time.Minute))

	// Media moves between public talks, and the trim stays at its frame.
	r.apply(parseSlots("9:05-9:18 one, 9:18-9:30 two"))
	parts := r.expect("9:00-9:05, 9:05-9:18 one +, 9:18-9:30 two +")
	if got := parts[2].Trim; got == nil || formatSlot(got.Start, got.End, "") != "9:18-9:28" || parts[2].Video != before[2].Video {
		t.Errorf("got %+v with the trim %+v", parts[2], got)
	}
	keep := parseSlots("9:04-9:18 one")
	keep[0].KeepPrivacy = true
	r.apply(keep)
	r.expect("9:00-9:04, 9:04-9:18 one +, 9:18-9:30 two +")
	if preview := r.apply(parseSlots("9:03-9:18 one")); !preview.Parts[1].BecomesPrivate {
		t.Errorf("got %+v, want a warning", preview)
	}
	r.expect("9:00-9:03, 9:03-9:18 one, 9:18-9:30 two +")

	// The trimmed end becomes a private part of its own.
	if preview := r.apply(parseSlots("9:18-9:28 two")); preview.Parts[0].Untrims || !preview.Parts[1].Untrims {
		t.Errorf("got %+v, want only the rest untrimmed", preview)
	}
	r.expect("9:00-9:03, 9:03-9:18 one, 9:18-9:28 two +, 9:28-9:30")
}

func TestTalkGetsItsTextsAndCaptions(t *testing.T) {
	t.Parallel()
	ctx, r := t.Context(), newRoom(t, true)
	r.plan("9:00-9:10 one, 9:10-9:20 secret, 9:20-9:30 two")
	r.broadcast("9:00-9:30")
	track := captions.LiveHeader + "\n"
	for at, text := range map[string]string{"05:00": "first", "15:00": "hidden", "20:10": "trailing", "25:00": "last"} {
		track += fmt.Sprintf("\n00:%s.000 --> 00:%[1]s.900\n%s\n", at, text)
	}
	packed, err := captions.Compress([]byte(track))
	assert.NoError(t, err)
	assert.NoError(t, r.catalog.PutCaption(ctx, r.timeline().Parts[0].Video, "en", packed))
	r.apply(r.timeline().Proposal.Parts)

	parts := r.expect("9:00-9:10 one, 9:10-9:20 secret !, 9:20-9:30 two")
	for i, cue := range []string{"first", "hidden", "last"} {
		v := r.video(parts[i].Video)
		details, err := r.talks.Details(ctx, &v)
		assert.NoError(t, err)
		talk := parts[i].Talk
		want := talks.Details{Speakers: "Speaker of " + talk, Room: "Hall", Abstract: "About " + talk, Date: parts[i].Start}
		if v.Name != talk || details == nil || *details != want {
			t.Errorf("got %q with %+v, want %+v", v.Name, details, want)
		}
		text := captions.Shown(r.storedCaptions(v.UUID, "en"))
		if want := captions.LiveHeader + "\n\n00:05:00.000 --> 00:05:00.900\n" + cue + "\n"; string(text) != want {
			t.Errorf("the captions of %s are %q, want %q", talk, text, want)
		}
	}
	history, err := r.talks.History(ctx, talks.HistoryFilter{Room: r.stream.ID, Limit: 10})
	assert.NoError(t, err)
	replays, err := r.talks.Replays(ctx, r.stream.ID)
	assert.NoError(t, err)
	isSame := func(a talks.Aired, r talks.Replay) bool { return a.Replay == r && a.End.Sub(a.Start) == 10*time.Minute }
	if len(replays) != 3 || !slices.EqualFunc(history, replays, isSame) {
		t.Errorf("the history is %+v, and the replays are %+v", history, replays)
	}
}

func TestJoinKeepsGaps(t *testing.T) {
	t.Parallel()
	r := newRoom(t, true)
	r.plan("9:00-9:30 one")
	r.broadcast("9:00-9:05, 9:05-9:08 one, 9:08-9:12")
	r.broadcast("9:15-9:30")
	_, err := r.catalog.DeleteVideo(t.Context(), r.timeline().Parts[1].Video)
	assert.NoError(t, err)
	for _, edit := range []string{"9:00-9:30 one", "9:00-9:02, 9:02-9:20 one", "9:00-9:30"} {
		r.apply(parseSlots(edit))
		var gaps []string
		for _, gap := range r.timeline().Gaps {
			gaps = append(gaps, formatSlot(gap.Start, gap.End, ""))
		}
		if got := strings.Join(gaps, ", "); got != "9:05-9:08, 9:12-9:15" {
			t.Fatalf("after %s, the gaps are %s", edit, got)
		}
	}
	part := r.expect("9:00-9:30")[0]
	if last := part.Spans[2]; last.Offset != (9*time.Minute).Milliseconds() || r.video(part.Video).Duration != 24*time.Minute {
		t.Errorf("got %+v, want media without the gaps", part)
	}
}

func TestOneTimeStream(t *testing.T) {
	t.Parallel()
	r := newRoom(t, false)
	r.broadcast("9:00-9:30")
	r.stream = r.video(r.stream.UUID)
	encore := parseSlots("9:20-9:25")
	encore[0].Title = "Encore"
	r.apply(encore)
	parts := r.expect("9:00-9:20 +, 9:20-9:25, 9:25-9:30")
	if parts[0].Video != r.stream.UUID || parts[1].Title != "Encore" {
		t.Errorf("got %+v", parts)
	}
	r.apply(parseSlots("9:00-9:02, 9:02-9:30"))
	r.apply(parseSlots("9:00-9:30"))
	if part := r.expect("9:00-9:30")[0]; part.Video != r.stream.UUID {
		t.Errorf("got %+v, want the stream's own video", part)
	}
}

func TestChangeDuringEdit(t *testing.T) {
	for name, change := range map[string]func(r *room, video string){
		"restricted": func(r *room, video string) { r.setPrivacy(video, catalog.Private) },
		"trimmed":    func(r *room, video string) { assert.NoError(r, r.trim(video, 2*time.Minute, 0)) },
		"refused":    func(r *room, _ string) { r.saveProgram([]talks.Talk{{ID: "one"}, {ID: "two", DoNotRecord: true}}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRoom(t, true)
			r.plan("9:00-9:10 one, 9:10-9:20 two")
			r.broadcast("9:00-9:20 one")
			before := r.timeline()
			_, err := r.submit(before.Proposal.Parts)
			assert.NoError(t, err)
			r.expectRefusal(before.Proposal.Parts, errBusy)
			change(r, before.Parts[0].Video)
			r.work()
			if after := r.timeline(); after.Edit.State != StateChanged || len(after.Parts) != 1 {
				t.Errorf("got %+v, want no change", after)
			}
		})
	}
}

func TestInvalidEdits(t *testing.T) {
	t.Parallel()
	r := newRoom(t, true)
	r.broadcast("9:00-9:20")
	for _, edit := range []string{"9:10-9:05", "9:00-9:10, 9:08-9:20", "10:00-11:00", "9:00-9:10 unknown"} {
		if _, err := r.submit(parseSlots(edit)); err == nil {
			t.Errorf("%s was accepted", edit)
		}
	}
	stale := Edit{Version: r.timeline().Version, Parts: parseSlots("9:00-9:10")}
	mayManageNone := func(*catalog.Video) bool { return false }
	if _, err := r.service.Preview(t.Context(), &r.stream, mayManageNone, stale); !errors.Is(err, errLocked) {
		t.Errorf("someone else's replay: got %v", err)
	}
	r.apply(stale.Parts)
	if _, err := r.service.Preview(t.Context(), &r.stream, mayManageAll, stale); !errors.Is(err, errChanged) {
		t.Errorf("a repeated edit: got %v", err)
	}
}
