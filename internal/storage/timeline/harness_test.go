package timeline

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"
	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replaylanguages"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/trim"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/segments"
)

var french, german = recording.LanguageID("fr"), recording.LanguageID("de")

// hasSegment gives holes to two of the renditions.
func hasSegment(id media.RenditionID, number uint64) bool {
	switch id {
	case "360p":
		return number/2%2 == 0
	case german:
		return number%16 > 3
	}
	return true
}

// isInterpreted reports whether a language's segment has an interpreter instead of the original.
func isInterpreted(id media.RenditionID, number uint64) bool {
	return recording.IsLanguage(id) && hasSegment(id, number) && number%11 < 8
}

// room is a stream on a node without servers. Its segments last a minute, and each has its number as its media.
type room struct {
	*testing.T
	db      *fsmtest.State
	catalog *catalog.Catalog
	talks   *talks.Store
	deleted *replaylanguages.Store
	stream  catalog.Video
	data    string
	disk    blob.Config

	renditions []media.RenditionID // of its recordings

	service  *Service
	splitter *trim.Splitter
	// killAfter counts down with each access of the splitter to the state, and ends its goroutine at 0.
	killAfter atomic.Int64
	isOnAir   atomic.Bool

	epoch, segment uint64
}

func register(reg *state.Registry) {
	catalog.Register(reg)
	streamconfig.Register(reg)
	catalog.RegisterEvents(reg)
	catalog.RegisterWithheld(reg)
	catalog.RegisterAbandoned(reg)
	talks.Register(reg)
	talks.RegisterDetails(reg)
	talks.RegisterRefusals(reg)
	replica.Register(reg)
	trim.Register(reg)
	trim.RegisterCuts(reg)
	trim.RegisterRecuts(reg)
	talks.RegisterReviews(reg)
	talks.RegisterScreening(reg)
	replaylanguages.Register(reg)
	trim.RegisterHistory(reg)
	catalog.RegisterDeletions(reg)
	shortlinks.Register(reg)
	comments.Register(reg)
	playlists.Register(reg)
	reg.Add(catalogtest.SQLCommand{})
}

func newRoom(t *testing.T, permanent bool) *room {
	db := fsmtest.New(t, register)
	r := &room{T: t, db: db, catalog: catalog.New(db, db), talks: talks.New(db, db), data: t.TempDir(), segment: 1}
	user := catalog.NewUser{Name: "alice", Role: catalog.Admin, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}
	_, err := r.catalog.CreateUser(t.Context(), user)
	assert.NoError(t, err)
	channel, err := r.catalog.Channel(t.Context(), "alice_channel")
	assert.NoError(t, err)
	live := catalog.NewLive{ChannelID: channel.ID, Name: "Hall", Privacy: catalog.Public, SaveReplay: true, Permanent: permanent}
	r.stream, err = r.catalog.CreateLive(t.Context(), live)
	assert.NoError(t, err)
	r.renditions = []media.RenditionID{media.Main, "360p"}
	r.boot()
	return r
}

// newInterpretedRoom returns a permanent room that also records two languages.
func newInterpretedRoom(t *testing.T) *room {
	r := newRoom(t, true)
	r.renditions = append(r.renditions, french, german)
	return r
}

// boot starts the node, or restarts it with nothing but its files.
func (r *room) boot() {
	log := slog.New(slog.NewTextHandler(r.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	r.deleted = replaylanguages.NewStore(r.db, r.db, log)
	files, err := blob.OpenWith(r.data, r.disk, log, prometheus.NewRegistry(), blob.Options{IsLanguageDeleted: r.deleted.IsDeleted})
	assert.NoError(r, err)
	recuts := trim.OpenRecuts(filepath.Join(r.data, "edits.json"), log)
	editor := &trim.Editor{Store: trim.NewStore(r.db, r.db), Catalog: r.catalog, Thumbnails: noThumbnails{}, Recuts: recuts}
	replicas, err := replica.New(replica.Options{
		Self: "a", Config: replica.DefaultConfig(), Proposer: r.db, State: r.db, Catalog: r.catalog, Store: files,
		Sections: editor.Section, Languages: r.deleted, Network: noPeers{}, Log: log, Metrics: prometheus.NewRegistry(),
		Nodes: func(context.Context) ([]replica.Node, error) { return []replica.Node{{ID: "a", Media: true}}, nil },
	})
	assert.NoError(r, err)
	replicas.Lifecycle.Recovery = &lifecycle.Recovery{
		Ready:       func(context.Context) (bool, error) { return true, nil },
		Uncommitted: func(string) bool { return false },
		ReplayName:  func(context.Context, string) string { return "" },
		OnVideo:     func(string) { r.Error("a recording was recovered as a video") },
	}
	r.service = &Service{Editor: editor, Talks: r.talks, State: r.db, Replicas: replicas, Files: files, Now: r.db.Now}
	mortal := mortalState{r.db, r}
	r.splitter = &trim.Splitter{
		Editor: &trim.Editor{
			Store: trim.NewStore(mortal, mortal), Catalog: catalog.New(mortal, mortal), Thumbnails: noThumbnails{}, Recuts: recuts,
		},
		Files: files, Replicas: replicas, OnAir: r.isOnAir.Load, Log: log,
	}
}

type noThumbnails struct{}

func (noThumbnails) IsUploaded(*catalog.Video) bool             { return false }
func (noThumbnails) Keep(context.Context, *catalog.Video) error { return nil }
func (noThumbnails) Want(string)                                {}

type noPeers struct{}

func (noPeers) Alive(string) bool                                      { return true }
func (noPeers) Open(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }

// mortalState is the state as the splitter sees it; see room.killAfter.
type mortalState struct {
	*fsmtest.State
	room *room
}

func (s mortalState) mayDie() {
	if s.room.killAfter.Add(-1) == 0 {
		runtime.Goexit()
	}
}

func (s mortalState) Read(ctx context.Context, f func(state.Querier) error) error {
	s.mayDie()
	return s.State.Read(ctx, f)
}

// Propose also dies on its way back if a kill is near, which leaves the copies without their names.
func (s mortalState) Propose(ctx context.Context, c state.Command) (any, error) {
	s.mayDie()
	value, err := s.State.Propose(ctx, c)
	if left := s.room.killAfter.Load(); err == nil && left > 0 && left%2 == 0 {
		runtime.Goexit()
	}
	return value, err
}

// work runs the splitter until the edit has ended, and reports whether it was killed first.
func (r *room) work() (killed bool) {
	ctx, cancel := context.WithTimeout(r.Context(), 30*time.Minute)
	defer cancel()
	done := make(chan struct{})
	killed = true
	go func() {
		defer close(done)
		defer cancel()
		_ = r.splitter.Run(ctx)
		killed = false
	}()
	for range retry.Poll(ctx, time.Millisecond) {
		if r.service.Progress(r.stream.UUID).State != StateRunning {
			break
		}
	}
	cancel()
	<-done
	r.killAfter.Store(0)
	assert.NoError(r, r.service.Replicas.Lifecycle.Sweep(r.Context()))
	return killed
}

// clock parses a time such as 9:30. Hours from 24 on are on the next day.
func clock(text string) time.Time {
	var hour, minute int
	fmt.Sscanf(text, "%d:%d", &hour, &minute)
	return time.Date(2030, 5, 17, hour, minute, 0, 0, time.UTC)
}

func formatClock(t time.Time) string {
	minutes := int(t.Sub(clock("0:00")).Round(time.Minute).Minutes())
	return fmt.Sprintf("%d:%02d", minutes/60, minutes%60)
}

// parseSlots reads a list such as "9:00-9:45 one, 9:45-10:00". A word after the times is a talk.
func parseSlots(text string) (all []WantedPart) {
	for item := range strings.SplitSeq(text, ", ") {
		times, talk, _ := strings.Cut(item, " ")
		start, end, _ := strings.Cut(times, "-")
		all = append(all, WantedPart{Start: clock(start), End: clock(end), Talk: talk})
	}
	return all
}

func formatSlot(start, end time.Time, talk string) string {
	return strings.TrimSpace(formatClock(start) + "-" + formatClock(end) + " " + talk)
}

// plan saves a program. The talks "secret" and "Lunch" are not to be recorded.
func (r *room) plan(text string) {
	var all []talks.Talk
	for _, s := range parseSlots(text) {
		t := talks.Talk{ID: s.Talk, Title: s.Talk, Start: s.Start, End: s.End, DoNotRecord: s.Talk == "secret" || s.Talk == "Lunch"}
		if s.Talk != "Lunch" {
			t.Speakers, t.Abstract = "Speaker of "+s.Talk, "About "+s.Talk
		}
		all = append(all, t)
	}
	r.saveProgram(all)
}

func (r *room) saveProgram(all []talks.Talk) {
	old, err := r.talks.Get(r.Context(), r.stream.ID)
	assert.NoError(r, err)
	assert.NoError(r, r.talks.Save(r.Context(), r.stream.ID, old.Revision, all))
}

// broadcast records slots without a pause. The crew presses at the start of each that has a talk. A
// talk with a leading "~" is pressed too, but the recording is not cut for it.
func (r *room) broadcast(text string) {
	ctx, slots := r.Context(), parseSlots(text)
	r.epoch++
	session, start, first := uuid.NewString(), slots[0].Start, r.segment
	r.db.SetNow(start)
	r.press(slots[0].Talk, 0)
	_, err := r.catalog.BeginSession(ctx, catalog.NewSession{UUID: session, Video: r.stream.UUID, At: start, MaxLives: 1, MaxUser: 1})
	assert.NoError(r, err)
	origin, originSegment := start, first
	for i, s := range slots {
		r.segment += uint64(s.End.Sub(s.Start) / time.Minute)
		r.db.SetNow(s.End)
		if i+1 < len(slots) {
			r.press(strings.TrimPrefix(slots[i+1].Talk, "~"), r.segment)
			if strings.HasPrefix(slots[i+1].Talk, "~") {
				continue
			}
		}
		entry := r.record(session, first, origin, originSegment)
		if v, err := r.talks.Session(ctx, session); err == nil && v != nil && v.Talk == "" {
			assert.NoError(r, r.catalog.WithholdReplay(ctx, session))
		}
		if i+1 == len(slots) {
			_, err = r.catalog.EndSession(ctx, catalog.EndSession{UUID: session, At: s.End, Recording: &entry})
		} else {
			next := broadcast.NextSession(session)
			rollover := catalog.Rollover{Session: session, Next: next, Segment: r.segment, At: s.End, Recording: entry}
			_, err = r.catalog.RollOver(ctx, rollover)
			session, first = next, r.segment
		}
		assert.NoError(r, err)
	}
}

// press stores a mark, unless talk is empty at the start of a broadcast.
func (r *room) press(talk string, segment uint64) {
	if talk == "" && segment == 0 {
		return
	}
	_, err := r.db.Propose(r.Context(), catalogtest.SQLCommand{SQL: fmt.Sprintf(
		`INSERT INTO talk_mark SELECT %d, coalesce(max(number), 0) + 1, %d, '%s', '%[3]s', 0 FROM talk_mark`, r.stream.ID, segment, talk)})
	assert.NoError(r, err)
}

// record writes the segments from first up to r.segment, of a broadcast that began at origin.
func (r *room) record(session string, first uint64, origin time.Time, originSegment uint64) catalog.Recording {
	dir, err := r.service.Files.Recording(session)
	assert.NoError(r, err)
	opus, err := codec.NewOpus(2)
	assert.NoError(r, err)
	var header seekablebuffer.Buffer
	assert.NoError(r, (&fmp4.Init{Tracks: []*fmp4.InitTrack{{ID: 2, TimeScale: 48000, Codec: opus.SampleEntry()}}}).Marshal(&header))
	for _, id := range r.renditions {
		var w *recording.Writer
		for number := first; number <= r.segment; number++ {
			language := media.Interpretation{Interpreted: isInterpreted(id, number)}
			if w != nil && (number == r.segment || !hasSegment(id, number) || language != w.Run().Language) {
				assert.NoError(r, w.Close())
				w = nil
			}
			if number == r.segment || !hasSegment(id, number) {
				continue
			}
			at := time.Duration(number-originSegment) * time.Minute
			dts := int64(at/time.Second) * 48000
			data := segments.Chunk(2, dts, 60*48000, binary.BigEndian.AppendUint64(nil, number))
			chunk := &media.Chunk{Track: 2, DTS: dts, Duration: 60 * 48000, Timescale: 48000, Independent: true, Data: data}
			part := &media.Part{Segment: number, Duration: time.Minute, Size: len(data), Chunks: []*media.Chunk{chunk}}
			if w == nil {
				run := recording.Run{
					Rendition: id, Epoch: media.Epoch{N: r.epoch}, First: number, Piece: uint32(number), Date: origin, Codecs: "opus",
					Tracks: []recording.Track{{ID: 2, Kind: "audio", Timescale: 48000, Channels: 2}}, Feed: recording.FeedSource,
					Language: language,
				}
				w, err = recording.Create(dir, run, bytes.Clone(header.Bytes()))
				assert.NoError(r, err)
			}
			w.AddPart(part)
			assert.NoError(r, w.EndSegment(&media.Segment{
				Number: number, Start: at, Date: origin.Add(at), Complete: true, Independent: true,
				Duration: time.Minute, Size: len(data), Parts: []*media.Part{part},
			}))
		}
	}
	return r.finishRecording(session)
}

func (r *room) finishRecording(session string) catalog.Recording {
	assert.NoError(r, r.service.Files.MarkFinished(session))
	rec, err := r.service.Files.Open(session)
	assert.NoError(r, err)
	return lifecycle.CatalogEntry(session, rec.Summary())
}

func mayManageAll(*catalog.Video) bool { return true }

func (r *room) timeline() Timeline {
	r.Helper()
	t, err := r.service.Get(r.Context(), &r.stream, mayManageAll, Query{})
	assert.NoError(r, err)
	return t
}

// submit starts an edit of the current timeline.
func (r *room) submit(parts []WantedPart) (Preview, error) {
	return r.service.Apply(r.Context(), &r.stream, mayManageAll, Edit{Version: r.timeline().Version, Parts: parts})
}

// apply carries an edit out.
func (r *room) apply(parts []WantedPart) Preview {
	r.Helper()
	preview, err := r.submit(parts)
	assert.NoError(r, err)
	r.work()
	progress := r.service.Editor.Recuts.Progress(r.stream.UUID)
	assert.NoError(r, progress.Err)
	if progress.Running {
		r.Fatal("the edit is still running")
	}
	return preview
}

// expect checks the parts. A "+" marks one that is not private, and a "!" one that may have an unrecorded talk.
func (r *room) expect(want string) []Part {
	r.Helper()
	parts := r.timeline().Parts
	var got []string
	for _, p := range parts {
		text := formatSlot(p.Start, p.End, p.Talk)
		if p.Privacy != int(catalog.Private) {
			text += " +"
		}
		if len(p.Unrecorded) > 0 {
			text += " !"
		}
		got = append(got, text)
	}
	if strings.Join(got, ", ") != want {
		r.Fatalf("parts: %s\nwant:  %s", strings.Join(got, ", "), want)
	}
	return parts
}

// setPrivacy also confirms the publication of a marked video.
func (r *room) setPrivacy(video string, privacy catalog.Privacy) {
	_, err := r.catalog.UpdateVideo(r.Context(), video, catalog.VideoChange{Privacy: &privacy, Reviewed: true})
	assert.NoError(r, err)
}

func (r *room) video(uuid string) catalog.Video {
	v, err := r.catalog.Video(r.Context(), uuid)
	assert.NoError(r, err)
	return v
}

func (r *room) trim(video string, start, end time.Duration) error {
	v := r.video(video)
	rec, err := r.service.Files.Open(v.Recordings[0].Session)
	assert.NoError(r, err)
	return r.service.Editor.Set(r.Context(), &v, rec, trim.Request{Start: start, End: end})
}

func (r *room) deleteLanguage(video string, id media.RenditionID) {
	session := r.video(video).Recordings[0].Session
	assert.NoError(r, r.deleted.Delete(r.Context(), video, session, recording.LanguageCode(id), 0))
}
