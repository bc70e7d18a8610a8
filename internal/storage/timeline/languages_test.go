package timeline

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/pmp4"

	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

// recordings returns the directory of the room's recordings.
func (r *room) recordings() string { return filepath.Join(r.data, "recordings") }

// applyElsewhere carries an edit out, and leaves this node with the files that it had before, like a replica.
func (r *room) applyElsewhere(parts []WantedPart) {
	old := r.TempDir()
	assert.NoError(r, os.CopyFS(old, os.DirFS(r.recordings())))
	r.apply(parts)
	assert.NoError(r, os.RemoveAll(r.recordings()))
	assert.NoError(r, os.CopyFS(r.recordings(), os.DirFS(old)))
}

// restart boots the node, which then deletes what it no longer needs.
func (r *room) restart() {
	r.boot()
	assert.NoError(r, r.service.Replicas.Lifecycle.Sweep(r.Context()))
}

// HLS leaves out the time of missing segments, so a language must too, on whichever node it is read.
func TestReplicaJoinsAcrossDeletedPart(t *testing.T) {
	t.Parallel()
	r := newInterpretedRoom(t)
	r.broadcast("9:00-9:05, 9:05-9:08, 9:08-9:12")
	_, err := r.catalog.DeleteVideo(t.Context(), r.timeline().Parts[1].Video)
	assert.NoError(t, err)
	r.applyElsewhere(parseSlots("9:00-9:12"))
	r.restart()

	r.checkLanguages()
	rec, err := r.service.Files.Open(r.video(r.expect("9:00-9:12 +")[0].Video).Recordings[0].Session)
	assert.NoError(t, err)
	mp4, err := rec.LanguageMP4(french)
	assert.NoError(t, err)
	if mp4.Duration() != 9*time.Minute {
		t.Errorf("French lasts %v, want the 9 minutes of the video", mp4.Duration())
	}
}

// Only the ingest node records languages, so an edit on another node may lack them.
func TestFullDiskKeepsOnlyCopyOfLanguage(t *testing.T) {
	t.Parallel()
	r := newInterpretedRoom(t)
	r.broadcast("9:00-9:12")
	before := r.inventory()
	dir, err := r.service.Files.Recording(r.video(r.timeline().Parts[0].Video).Recordings[0].Session)
	assert.NoError(t, err)
	old := t.TempDir()
	assert.NoError(t, os.CopyFS(old, os.DirFS(dir)))
	_, err = recording.EraseLanguage(dir, french)
	assert.NoError(t, err)
	r.apply(parseSlots("9:00-9:06"))

	assert.NoError(t, os.CopyFS(dir, os.DirFS(old)))
	r.disk.Reserve = 1 << 50
	r.restart()
	r.disk = blob.Config{}
	r.restart()
	r.checkInventory(before)

	// A deleted language is no reason to keep the old recording.
	for _, part := range r.timeline().Parts {
		r.deleteLanguage(part.Video, german)
	}
	assert.NoError(t, os.CopyFS(dir, os.DirFS(old)))
	r.disk.Reserve = 1 << 50
	r.restart()
	r.inventory()
}

// A board has queued the deletion, and its server has edited twice since.
func TestLanguageDeletionFollowsEdits(t *testing.T) {
	t.Parallel()
	r := newInterpretedRoom(t)
	r.broadcast("9:00-9:12, 9:12-9:20")
	whole := r.video(r.timeline().Parts[0].Video)
	r.apply(parseSlots("9:00-9:04"))
	r.apply(parseSlots("9:04-9:08"))
	assert.NoError(t, r.deleted.Delete(t.Context(), whole.UUID, whole.Recordings[0].Session, "fr", 0))
	found := r.inventory()
	for number := uint64(1); number < r.segment; number++ {
		if _, exists := found[segmentID{french, number}]; exists != (number > 12) {
			t.Errorf("minute %d has French = %t", number, exists)
		}
	}
}

// checkLanguages compares each part's download with what its recording shows. Every segment of a
// language must play with the main segment of its number.
func (r *room) checkLanguages() {
	for _, part := range r.timeline().Parts {
		rec, err := r.service.Replicas.OpenTrimmed(r.video(part.Video).Recordings[0].Session)
		assert.NoError(r, err)
		languages, err := rec.Languages()
		assert.NoError(r, err)
		tracks := r.download(rec)
		if len(tracks) != 1+len(languages) {
			r.Fatalf("the download has %d tracks for the languages %+v", len(tracks), languages)
		}
		for _, id := range []media.RenditionID{french, german} {
			var track map[uint64]time.Duration
			var periods []recording.Period
			if i := slices.IndexFunc(languages, func(l recording.Language) bool { return l.ID == id }); i >= 0 {
				track, periods = tracks[1+i], languages[i].Interpreted
			}
			for number, at := range tracks[0] {
				_, _, isStored := rec.Whole().Find(id, r.epochOf(rec, number), number)
				isListed := slices.ContainsFunc(periods, func(p recording.Period) bool { return p.Start <= at && at < p.End })
				if isListed != (isStored && isInterpreted(id, number)) {
					r.Fatalf("segment %d plays at %v, and %s is interpreted in %v", number, at, id, periods)
				}
				playsAt, plays := track[number]
				if plays != (isStored && track != nil) || plays && (playsAt-at).Abs() > 200*time.Millisecond {
					r.Fatalf("segment %d plays at %v, and %s has %v", number, at, id, track)
				}
				delete(track, number)
			}
			if len(track) > 0 {
				r.Fatalf("%s has the segments %v, which the video does not show", id, track)
			}
		}
	}
}

func (r *room) epochOf(rec *recording.Recording, number uint64) (epoch media.Epoch) {
	for _, run := range rec.Runs(media.Main) {
		if run.First <= number {
			epoch = run.Epoch
		}
	}
	return epoch
}

// download returns when each segment plays in each track of a recording's MP4. It leaves out silence.
func (r *room) download(rec *recording.Recording) (tracks []map[uint64]time.Duration) {
	mp4, err := rec.ProgressiveMP4(media.Main)
	assert.NoError(r, err)
	mp4, err = rec.WithLanguages(mp4)
	assert.NoError(r, err)
	reader := mp4.Open()
	defer reader.Close()
	content, err := io.ReadAll(reader)
	assert.NoError(r, err)
	var file pmp4.Presentation
	assert.NoError(r, file.Unmarshal(bytes.NewReader(content)))
	for _, track := range file.Tracks {
		times, ticks := map[uint64]time.Duration{}, int64(track.TimeOffset)
		for _, sample := range track.Samples {
			if sample.PayloadSize == 8 {
				payload, err := sample.GetPayload()
				assert.NoError(r, err)
				times[binary.BigEndian.Uint64(payload)] = media.TicksToDuration(ticks, track.TimeScale)
			}
			ticks += int64(sample.Duration)
		}
		tracks = append(tracks, times)
	}
	return tracks
}
