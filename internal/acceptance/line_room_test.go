//go:build linux

//shoal:test playback

package acceptance

import (
	"context"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/moqclient"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
)

// TestLineWithRoom gives a site with default settings a fast line, and viewers and downloads that are
// slow for reasons of their own. Everyone who comes later must play.
func TestLineWithRoom(t *testing.T) {
	parallelHeavy(t, 30*time.Second)
	slowLinks := testenv.Scale([]int64{600e3, 600e3, 3e6}, []int64{600e3, 600e3, 600e3, 1e6, 1e6, 1500e3, 2e6, 3e6, 3e6, 3e6})
	downloadLinks := testenv.Scale([]int64{600e3}, []int64{2e6, 3e6, 4e6})
	newcomers, length := testenv.Scale(3, 20), testenv.Scale(6*time.Second, 30*time.Second)

	l := newEmptyLine(t)
	l.server.UseCUBIC(t)
	media := noisyClip(t, "2M")
	replay := l.recordReplay(media)
	v, in := l.createLive("Concert", nil)
	file, err := clipFile(t, media)
	assert.NoError(t, err)
	l.server.StartDaemon(t, testenv.Command(t, "ffmpeg",
		"-v", "error", "-nostdin", "-re", "-stream_loop", "-1", "-i", file, "-c", "copy", "-f", "flv", in.address()))
	l.awaitStream(v.UUID)

	for _, rate := range slowLinks {
		if l.push(l.newLink(rate)) == nil {
			t.Fatalf("a slow viewer was refused: %+v", l.line())
		}
	}
	var downloaded atomic.Int64
	for _, rate := range downloadLinks {
		l.keepDownloading(l.newLink(rate), replay, &downloaded)
	}
	l.expectRoom(testenv.Scale(8*time.Second, time.Minute))

	// One newcomer is in WordPress's frame, one is ffmpeg, and the others receive a push.
	b := browser.StartInNamespace(t, l.newLink(0).Namespace(), "no-proxy-server", browser.WithoutMDNS)
	frame := playInWordPress(b.Open(t, wordPressWindow), l.node.URL("/w/"+v.UUID))
	reader := readFrames(t, l.newLink(0), media, "-i", l.node.URL("/static/streaming-playlists/hls/"+v.UUID+"/master.m3u8"))
	var clients []*moqclient.Client
	for len(clients) < newcomers-2 {
		c := l.push(l.newLink(0))
		if c == nil {
			t.Fatalf("newcomer %d was refused: %+v", len(clients)+3, l.line())
		}
		clients = append(clients, c)
	}
	l.expectRoom(length)

	want := int(length.Seconds()) * paintedFrameRate
	if count := reader.await(want, waitTimeout); !count.whole(want) {
		t.Errorf("ffmpeg: %+v, want %d frames", count, want)
	}
	for i, c := range clients {
		expectWholeGroups(l, i, c, want)
	}
	awaitFrames(frame, paintedFrameRate)
	if question := browser.Eval[string](frame, questionText); question != "" {
		t.Errorf("Chromium is asked: %s", question)
	}
	t.Logf("%d newcomers played %d frames each, and the downloads received %d kB", newcomers, want, downloaded.Load()/1000)
	if downloaded.Load() == 0 {
		t.Error("nothing was downloaded")
	}
}

// newLink adds a home whose own link carries a bit rate, or any rate if that is 0.
func (l *fillingLine) newLink(bitRate int64) *testnet.Host {
	home := l.newHome()
	l.network.Set(l.server, home, testnet.Rule{Delay: 20 * time.Millisecond, Rate: bitRate})
	return home
}

// recordReplay returns the download URL of a short broadcast.
func (l *fillingLine) recordReplay(media *encoder.Clip) string {
	v, in := l.createLive("Matinee", nil)
	file, err := clipFile(l.T, media)
	assert.NoError(l.T, err)
	cmd := testenv.Command(l.T, "ffmpeg",
		"-v", "error", "-nostdin", "-readrate", "8", "-stream_loop", "2", "-i", file, "-c", "copy", "-f", "flv", in.address())
	assert.NoError(l.T, l.server.Start(cmd))
	assert.NoError(l.T, cmd.Wait())
	v, _ = l.awaitVideo(v.UUID, "a replay", isReplay)
	return v.StreamingPlaylists[0].Files[0].Download
}

// keepDownloading repeats a download until the test ends. No request may be refused.
func (l *fillingLine) keepDownloading(from *testnet.Host, url string, received *atomic.Int64) {
	ctx, client := l.Context(), from.HTTP()
	var running sync.WaitGroup
	l.Cleanup(running.Wait)
	running.Go(func() {
		for ctx.Err() == nil {
			status, err := countDownload(ctx, client, url, received)
			if ctx.Err() == nil && status != http.StatusOK {
				l.Errorf("a download failed with status %d: %v", status, err)
				return
			}
		}
	})
}

type countingDiscard struct{ bytes *atomic.Int64 }

func (c countingDiscard) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return len(p), nil
}

func countDownload(ctx context.Context, client *http.Client, url string, received *atomic.Int64) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	res, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	_, err = io.Copy(countingDiscard{received}, res.Body)
	return res.StatusCode, err
}

// expectRoom checks for a time that the line limits nobody.
func (l *fillingLine) expectRoom(length time.Duration) {
	for range int(length.Seconds()) {
		l.sleep(time.Second)
		if line := l.line(); line.Speed > 0 || line.Filling || line.Slowed > 0 {
			l.Fatalf("the line is taken for full: %+v", line)
		}
	}
}

// expectWholeGroups checks that a push viewer receives a number of frames, and that none was skipped.
func expectWholeGroups(l *fillingLine, number int, c *moqclient.Client, frames int) {
	track := slices.Collect(maps.Keys(c.Tracks("video")))[0]
	l.waitFor("a newcomer has its frames", func() bool { return len(c.Frames(track)) >= frames })
	groups := c.Groups(track)
	for _, group := range groups[:len(groups)-1] {
		if len(group) != 2*paintedFrameRate {
			l.Errorf("newcomer %d received a group of %d frames, want %d", number+3, len(group), 2*paintedFrameRate)
		}
	}
}
