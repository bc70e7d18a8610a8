package app_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/storage/timeline"
	"shoal/internal/testkit/assert"
)

// describeParts returns each part's place, texts and media.
func (r *talkRoom) describeParts() (all []string) {
	for _, p := range r.timeline().Parts {
		media := r.original(talkReplay{UUID: p.Video})
		captions := r.request("GET", "/api/v1/videos/"+p.Video+"/captions", "", "").Body.String()
		all = append(all, fmt.Sprintf("%s %q of talk %q, %v to %v, trim %v, %d frames, %d captions",
			p.Video, p.Title, p.Talk, p.Start, p.End, p.Trim, strings.Count(media, "<<"), strings.Count(captions, `"language"`)))
	}
	return all
}

// TestRestoreKeepsTimelineEdits restores a backup whose recordings have since been replaced.
//
//shoal:test norace
func TestRestoreKeepsTimelineEdits(t *testing.T) {
	// The functions take and return the parts from the first talk on.
	split := func(r *talkRoom, p timeline.Part) []timeline.Part {
		return r.edit(timeline.WantedPart{Start: p.End.Add(-8 * time.Second), End: p.End, Title: "Questions"})[1:]
	}
	join := func(r *talkRoom, parts []timeline.Part) {
		r.edit(timeline.WantedPart{Start: parts[0].Start, End: parts[1].End, Talk: "one", KeepPrivacy: true})
	}
	splitAndJoin := func(r *talkRoom, parts []timeline.Part) {
		parts = split(r, parts[0])
		parts = r.edit(timeline.WantedPart{Start: parts[1].Start, End: parts[2].End, Talk: "two"})[1:]
		r.call("PUT", "/api/v1/shoal/videos/"+parts[1].Video+"/trim", `{"start": 4000, "end": 0}`, nil)
		const captions = "WEBVTT\n\n00:05.000 --> 00:06.000\nHello\n"
		if w := r.request("PUT", "/api/v1/videos/"+parts[1].Video+"/captions/fr", "text/vtt", captions); w.Code >= 300 {
			r.Fatalf("captions: %d %s", w.Code, w.Body)
		}
	}
	for _, tt := range []struct {
		name       string
		recordings bool // in the backup, instead of on the disk
		joined     bool // before the backup
		undo       bool // after the restore
		edit       func(*talkRoom, []timeline.Part)
	}{
		{name: "split", edit: func(r *talkRoom, parts []timeline.Part) { split(r, parts[0]) }},
		{name: "join", edit: join, undo: true},
		{name: "join undone", joined: true, edit: func(r *talkRoom, parts []timeline.Part) { r.edit(wantedAgain(parts)...) }},
		{name: "split and join", edit: splitAndJoin},
		{name: "media in the backup", edit: splitAndJoin, recordings: true},
		{name: "original deleted", edit: func(r *talkRoom, parts []timeline.Part) {
			split(r, parts[0])
			r.call("DELETE", "/api/v1/videos/"+parts[0].Video, "", nil)
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newTalkRoom(node)
				r.save(1)
				for _, talk := range []string{"one", "two"} {
					r.press(talk)
					r.say(talk, 20)
				}
				r.end()
				unedited, parts := r.describeParts(), r.timeline().Parts[1:]
				if tt.joined {
					join(r, parts)
				}
				ctx, stopKeeper := context.WithCancel(t.Context())
				go r.node.KeepRestrictions(ctx)
				synctest.Wait()
				backup := r.call("GET", fmt.Sprint("/api/v1/shoal/backup?recordings=", tt.recordings), "", nil)
				tt.edit(r, parts)
				time.Sleep(70 * time.Second) // the old recordings are deleted
				want := r.describeParts()
				before := r.timeline().Parts
				stopKeeper()
				r.stop()

				disk := filepath.Join(r.cfg.Data, "recordings")
				if tt.recordings {
					dirs, _ := filepath.Glob(filepath.Join(disk, "[0-9a-f]*"))
					for _, dir := range dirs {
						assert.NoError(t, os.RemoveAll(dir))
					}
				}
				r.cfg = apptest.Config(t)
				assert.NoError(t, os.Rename(disk, filepath.Join(r.cfg.Data, "recordings")))
				_, err := app.Restore(t.Context(), r.cfg, "test", strings.NewReader(backup))
				assert.NoError(t, err)
				r.start()
				time.Sleep(70 * time.Second) // recovery has looked at the disk
				r.login()

				if got := r.describeParts(); !slices.Equal(got, want) {
					t.Fatalf("the parts are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
				}
				for i, p := range r.timeline().Parts {
					if catalog.Privacy(p.Privacy).MorePublicThan(catalog.Privacy(before[i].Privacy)) {
						t.Errorf("%q has become more public", p.Title)
					}
				}
				var videos struct{ Total int }
				if reply := r.call("GET", "/api/v1/users/me/videos?isLive=false", "", &videos); videos.Total != len(want) {
					t.Errorf("want only the %d parts in %s", len(want), reply)
				}
				if tt.undo {
					r.edit(wantedAgain(parts)...)
					// A cut's time may be rounded to another millisecond.
					times := regexp.MustCompile(`, \d{4}-.* UTC`)
					isSame := func(a, b string) bool { return times.ReplaceAllString(a, "") == times.ReplaceAllString(b, "") }
					if got := r.describeParts(); !slices.EqualFunc(got, unedited, isSame) {
						t.Errorf("undoing the edit gives\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(unedited, "\n"))
					}
				}
			})
		})
	}
}
