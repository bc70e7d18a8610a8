package web_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/recordings"
	"shoal/internal/testkit/testenv"
)

const syncTolerance = 200 * time.Millisecond

// publishedTalk is a part of a recordings.Day, as an anonymous viewer gets it.
type publishedTalk struct {
	*testing.T
	site     *site
	day      recordings.Day
	video    string
	from, to int // seconds of the day
}

// expectLanguages decodes the talks. Outside the soak suite, it takes the three around a moved cut.
func (p *timelineTab) expectLanguages(day recordings.Day) {
	parts := p.parts()
	secondOf := func(part reply, field string) int {
		return int(p.timeOf(part, field).Sub(p.timeOf(parts[0], "start")).Round(time.Second) / time.Second)
	}
	var talk publishedTalk
	var frames []time.Duration
	var worst time.Duration
	for _, part := range testenv.Scale(parts[1:4], parts) {
		talk = publishedTalk{
			T:     p.T,
			site:  p.site,
			day:   day,
			video: part.text("video"),
			from:  secondOf(part, "start"),
			to:    secondOf(part, "end"),
		}
		times, offset := talk.decode()
		frames, worst = append(frames, times...), max(worst, offset)
	}
	// HLS keeps the day's timestamps, so they show a frame that is missing or in two talks.
	for i := 1; i < len(frames); i++ {
		if step := frames[i] - frames[i-1]; step.Round(time.Millisecond) != time.Second/recordings.FrameRate {
			p.Fatalf("the frame at %v follows the one at %v", frames[i], frames[i-1])
		}
	}
	p.Logf("%d frames follow each other, and the languages are within %v of them", len(frames), worst.Round(time.Millisecond))
	talk.watch()
}

// decode returns the times of the frames in HLS, and the largest offset of any language.
func (t publishedTalk) decode() (frames []time.Duration, worst time.Duration) {
	video := t.site.anonymous.get("/videos/" + t.video)
	playlist := t.site.base + "/static/streaming-playlists/hls/" + t.video + "/" + t.video + "-master.m3u8"
	download := t.save(video.text("files.0.fileDownloadUrl"))
	defer os.Remove(download) // the twelve are as large as the day
	hls, saved := t.decodeOriginal(playlist), t.decodeOriginal(download)
	if start := hls.Frames[0].Round(time.Second); start != time.Duration(t.from)*time.Second {
		t.Errorf("the talk from second %d has the frames from %v", t.from, start)
	}
	for _, l := range recordings.Languages {
		listed := t.expectListed(l)
		if listed == nil {
			continue
		}
		// The player starts HLS at time 0, and plays the language's own file beside it.
		worst = max(worst, t.expectBeeps(l, t.site.base+listed.text("url"), "", 0), t.expectBeeps(l, download, l.Tag, saved.Frames[0]))
	}
	return hls.Frames, worst
}

// save downloads a file, and returns its path.
func (t publishedTalk) save(link string) string {
	parsed, err := url.Parse(link)
	assert.NoError(t, err)
	response, err := http.Get(t.site.base + parsed.RequestURI())
	assert.NoError(t, err)
	defer response.Body.Close()
	file, err := os.Create(filepath.Join(t.TempDir(), "talk.mp4"))
	assert.NoError(t, err)
	_, err = io.Copy(file, response.Body)
	assert.NoError(t, errors.Join(err, file.Close()))
	return file.Name()
}

// decodeOriginal checks the number of frames, and the original audio.
func (t publishedTalk) decodeOriginal(source string) mediacheck.Pulses {
	pulses, err := mediacheck.DecodePulses(t.Context(), source)
	assert.NoError(t, err)
	assert.NoError(t, pulses.CheckSync(syncTolerance, t.to-t.from, 0))
	want := (t.to - t.from) * recordings.FrameRate
	if len(pulses.Frames) != want {
		t.Fatalf("%s has %d frames, want %d", source, len(pulses.Frames), want)
	}
	return pulses
}

// expectListed returns a language's entry in the player's menu, or nil if nobody has interpreted it.
func (t publishedTalk) expectListed(l recordings.Language) (listed *reply) {
	var periods []reply
	for _, entry := range t.site.anonymous.get("/shoal/videos/" + t.video + "/languages").list("languages") {
		if entry.text("code") == l.Code {
			listed, periods = &entry, entry.list("interpreted")
		}
	}
	for second := t.from; second < t.to; second++ {
		middle := (second-t.from)*1000 + 500
		got := slices.ContainsFunc(periods, func(p reply) bool { return p.number("start") <= middle && middle < p.number("end") })
		// A period consists of whole segments, which have two seconds.
		if want := t.day.IsInterpreted(l, second) || t.day.IsInterpreted(l, second^1); got != want {
			t.Fatalf("second %d of the day: interpreted into %s = %t, want %t", second, l.Code, got, want)
		}
	}
	return listed
}

// expectBeeps decodes a language, and returns its largest offset from a video that begins at start.
func (t publishedTalk) expectBeeps(l recordings.Language, source, tag string, start time.Duration) (worst time.Duration) {
	got, err := mediacheck.DecodeBeeps(t.Context(), source, tag)
	assert.NoError(t, err)
	want := t.day.Beeps(l, t.from, t.to)
	if len(got) != len(want) {
		t.Fatalf("%s has %d beeps in %s, want %d", source, len(got), l.Code, len(want))
	}
	for i := range want {
		worst = max(worst, (got[i] - start - want[i]).Abs())
		if worst > syncTolerance {
			t.Fatalf("%s has a beep in %s at %v, want %v", source, l.Code, got[i]-start, want[i])
		}
	}
	return worst
}

// watch plays French in Chromium, with and without its interpreter. The talk must have both.
func (t publishedTalk) watch() {
	french := recordings.Languages[1]
	find := func(isInterpreted bool) int {
		for second := t.from; second < t.to; second += 2 {
			if t.day.IsInterpreted(french, second) == isInterpreted && t.day.IsInterpreted(french, second+1) == isInterpreted {
				return second - t.from
			}
		}
		t.Fatalf("the talk has no stretch with interpreted = %t", isInterpreted)
		return 0
	}
	page := t.site.open(browser.Emulation{Width: 1366, Height: 900})
	page.Goto(t.site.URL + "/w/" + t.video)
	page.Wait(waitTimeout, visible("#language-button"))
	page.Click("#language-button")
	page.Click("#languages-choice [value=fr]")
	page.Do(`window.video = document.querySelector("video"); window.audio = document.querySelector("audio")`)
	page.Wait(waitTimeout, `video.readyState >= 2`)

	// The video's clock starts with the talk, not with the day: a flash lasts from 0.52 to 0.72 s.
	const isBright = `((c) => (c.drawImage(video, 0, 0, 1, 1), c.getImageData(0, 0, 1, 1).data[0] > 200))(
		new OffscreenCanvas(1, 1).getContext("2d"))`
	for phase, want := range map[float64]bool{0.42: false, 0.62: true, 0.82: false} {
		page.Do(fmt.Sprintf(`video.pause(); video.currentTime = %d + %f`, find(true), phase))
		page.Wait(waitTimeout, fmt.Sprintf(`!video.seeking && video.readyState >= 2 && %s === %t`, isBright, want))
	}
	page.Wait(waitTimeout, fmt.Sprintf(`Math.abs(video.duration - %d) < 0.2 && Math.abs(audio.duration - %[1]d) < 0.2`, t.to-t.from))

	page.Do(`video.loop = true; void video.play()`)
	page.Wait(waitTimeout, `video.muted && !audio.muted && !audio.paused && Math.abs(video.currentTime - audio.currentTime) < 0.1`)
	page.Do(fmt.Sprintf(`video.pause(); video.currentTime = %d + 1`, find(false)))
	page.Wait(waitTimeout, `!video.muted && audio.muted && `+contains("#languages-status", "you hear the original"))
}
