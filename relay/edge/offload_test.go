package edge

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/network/httpd"
	"shoal/internal/testkit/assert"
)

func TestHealthCheck(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		disk := Disk{Dir: t.TempDir(), Spare: 1 << 30}
		c.nodes[0].opts.Disk = func() Disk { return disk }
		want := func(when string, live, replays bool) {
			t.Helper()
			for extension, up := range map[string]bool{".ts": live, ".mp4": replays} {
				if w := c.request(0, edgeBase+checkName+extension); up && w.Code != http.StatusNoContent || !up && w.Code != http.StatusForbidden {
					t.Errorf("%s: check for %s = %d %s", when, extension, w.Code, w.Body)
				}
			}
		}
		want("by default", true, true)
		c.change(func() { c.setting.DiskCache = new(int64(0)) })
		want("without a disk cache", true, false)
		c.change(func() { c.setting.DiskCache, disk.Spare = nil, 0 })
		want("on a full disk", true, false)
		disk.Spare, disk.SDCard = 1<<30, true
		want("on an SD card", true, false)

		c.handlers["a/slow.ts"] = func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
		c.request(0, edgeBase+"a/slow.ts?"+checkedQuery)
		want("after a timeout", false, false)
		time.Sleep(originBackoff)
		c.change(func() { c.setting.Budget = 8000 })
		want("within the budget", true, false)
		c.put("a/0.ts", make([]byte, 5000))
		c.request(0, edgeBase+"a/0.ts")
		want("over the budget", false, false)
		c.change(func() { c.setting.Budget, c.setting.Origins[0].Paused = 0, true })
		want("when paused", false, false)
		c.change(func() { c.setting.Origins = nil })
		want("for a removed origin", false, false)
	})
}

func TestCheckedRequestsReturnToOrigin(t *testing.T) {
	runCluster(t, func(_ *testing.T, c *testCluster) {
		c.handlers["a/error.ts"] = func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) }
		c.want("a/error.ts?"+checkedQuery, http.StatusTemporaryRedirect, nil)
		c.want("a/late.ts?"+checkedQuery, http.StatusTemporaryRedirect, nil)
		c.want("a/growing.m4s?"+checkedQuery, http.StatusPartialContent, c.put("a/growing.m4s", []byte("one")), "Range", "bytes=0-2")
		c.put("a/growing.m4s", []byte("onetwo"))
		c.want("a/growing.m4s?"+checkedQuery, http.StatusTemporaryRedirect, nil, "Range", "bytes=3-5")
		time.Sleep(segmentTTL)
		c.want("a/growing.m4s?"+checkedQuery, http.StatusPartialContent, []byte("two"), "Range", "bytes=3-5")
	})
}

func TestOutdatedLines(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		c.put("a/0.ts", []byte("media"))
		for i, step := range []struct {
			request  string
			wait     time.Duration
			outdated bool
		}{
			{"a/missing.ts", 0, false},
			{"a/0.ts", time.Hour, true},
			{checkName + ".ts", 0, false},
			{"a/0.ts?" + checkedQuery, 0, false},
			{"a/0.ts", 0, true},
			{"a/0.ts", outdatedPeriod, false},
		} {
			c.request(i%3, edgeBase+step.request)
			time.Sleep(step.wait)
			if got := c.status().Outdated; got != step.outdated {
				t.Errorf("step %d: Outdated = %t", i, got)
			}
		}
	})
}

func TestLinesNeedNoDNS(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		for addr, want := range map[string]string{"203.0.113.7": "203.0.113.7", "2001:db8::7": "[2001:db8::7]", "127.0.1.1": "edge.example"} {
			c.nodes[0].opts.LookupIP = func(context.Context, string, string) ([]netip.Addr, error) {
				return []netip.Addr{netip.MustParseAddr(addr)}, nil
			}
			if lines := c.status().Lines.HTTP; !strings.Contains(lines, "server "+want+":443 ") {
				t.Errorf("lines for %s:\n%s", addr, lines)
			}
		}
	})
}

func TestPlaylistsAreCompressed(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		for _, segment := range []string{"0.ts\n", "0.ts\n", "1.ts\n"} {
			text := c.put("a/0.m3u8", []byte("#EXTM3U\n"+strings.Repeat(segment, 1000)))
			c.want("a/0.m3u8", http.StatusOK, text)
			var raw httpd.RawResponse
			if !c.nodes[0].AnswerDirect(t.Context(), &httpd.Head{Method: "GET", Path: edgeBase + "a/0.m3u8", AcceptEncoding: "gzip"}, &raw) {
				t.Fatal("AnswerDirect declined the request")
			}
			raw.Done()
			w := c.want("a/0.m3u8", http.StatusOK, raw.Body[0], "Accept-Encoding", "br, gzip")
			z, err := gzip.NewReader(w.Body)
			assert.NoError(t, err)
			if got, _ := io.ReadAll(z); !bytes.Equal(got, text) || raw.Size > 200 || w.Header().Get("Content-Encoding") != "gzip" {
				t.Errorf("%d bytes unpack to %.30q, with header %v", raw.Size, got, w.Header())
			}
			c.want("a/0.m3u8", http.StatusNotModified, nil, "Accept-Encoding", "gzip", "If-None-Match", w.Header().Get("Etag"))
			time.Sleep(time.Second)
		}
	})
}

func TestDiskCache(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		disk := Disk{Dir: t.TempDir(), Spare: 1 << 30}
		c.stopped = map[string]bool{"1": true, "2": true}
		restart := func() {
			c.nodes = []*Proxy{c.newNode(0, filepath.Join(t.TempDir(), "totals.json"))}
			c.nodes[0].opts.Disk = func() Disk { return disk }
			c.nodes[0].disk.trim(t.Context())
		}
		download := func(when, name string, wantBlocks int) {
			t.Helper()
			restart()
			before := c.sent
			if c.want(name, http.StatusOK, c.files[name]); c.sent-before != wantBlocks*blockSize {
				t.Errorf("%s: the origin sent %d bytes, want %d blocks", when, c.sent-before, wantBlocks)
			}
		}
		c.put("a/0.mp4", randomBytes(1, 3*blockSize))
		download("at first", "a/0.mp4", 3)
		download("when cached", "a/0.mp4", 1)
		blocks, _ := filepath.Glob(disk.Dir + "/*/1")
		assert.NoError(t, os.WriteFile(blocks[0], make([]byte, blockSize+4), 0o600))
		download("after damage", "a/0.mp4", 2)
		download("after the repair", "a/0.mp4", 1)
		c.files["a/0.mp4"][2*blockSize]++
		download("after a change", "a/0.mp4", 3)
		delete(c.files, "a/0.mp4")
		restart()
		c.want("a/0.mp4", http.StatusNotFound, nil, "Range", fmt.Sprintf("bytes=%d-", blockSize))

		c.setting.DiskCache = new(int64(minDiskCache))
		c.put("b/0.mp4", make([]byte, 14*blockSize))
		download("at the limit", "b/0.mp4", 14)
		if _, used := scanDisk(disk.Dir); used > minDiskCache || used != c.nodes[0].disk.status(t.Context()).Used {
			t.Errorf("%d bytes are on disk; status %+v", used, c.nodes[0].disk.status(t.Context()))
		}
		download("after older files were evicted", "b/0.mp4", 3)
		download("when cached", "b/0.mp4", 1)

		disk.Spare = 0
		c.nodes[0].disk.trim(t.Context())
		if files, _ := scanDisk(disk.Dir); len(files) > 0 {
			t.Errorf("a full disk still holds %v", files)
		}
	})
}
