package screenshots

import (
	"encoding/base64"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var review = flag.String("review", "", "write the station's pages at a phone's and a laptop's width to this directory")

// TestStation goes from a new node to music on the air by following the pages' own prompts. It
// then follows the rest of docs/station.md, with ffmpeg as a presenter's software.
func TestStation(t *testing.T) {
	if *out == "" && testenv.Soak() {
		*out = t.TempDir()
		defer func() { *out = "" }()
	}
	icecast := foreign.FreeAddress(t)
	s := startSite(t, "--icecast", icecast)
	s.showPort(icecast, "8000")
	s.shown = append(s.shown, [2]string{s.node.HTTP, "shoal.local"}, [2]string{"127.0.0.1", "shoal.local"})
	p := s.setUp("A radio station", "Harbor FM")

	p.await("Put your station on the air")
	p.checkLayout("first-steps")
	// A busy machine pauses uploads while a station is on the air, so start it after the last one.
	p.click("Upload music", "Play this playlist on Harbor FM, starting now")
	p.chooseTracks("Slow Waves", "Night Ferry", "Salt Air")
	p.await("Ready: 3.")
	p.checkLayout("library")
	p.click("Schedule", "Play music all week")
	p.checkLayout("first-entry")
	p.saveEntry()
	p.click("On air")
	p.await("On the air: Music")
	listener := s.open(s.url, browser.Emulation{Width: 760, Height: 900})
	listener.await("Listen in another player")
	listener.Do(`document.querySelector("#player video").play().catch(() => {})`)
	listener.awaitPlayback()

	p.await("Harbor Sessions")
	wanted := "Night Ferry"
	if browser.Eval[string](p.Page, `document.querySelector("#playing-title").textContent`) == wanted {
		wanted = "Salt Air"
	}
	p.fill("Find a track", wanted)
	p.click("Play next")
	p.await("Queued")
	p.checkLayout("on-air")
	p.click("Skip")
	p.Wait(timeout, fmt.Sprintf(`document.querySelector("#playing-title").textContent === %q`, wanted))
	p.shoot("station-on-air", "")
	listener.await(wanted)
	listener.Wait(timeout, `document.querySelectorAll(".radio-recent img").length > 1`)
	listener.shoot("station-page", "")

	p.click("Presenters")
	accounts := map[string]string{}
	for _, name := range []string{"Morning", "Night"} {
		p.fill("Presenter’s name", name)
		p.click("Add presenter")
		p.await("Password for " + name)
		accounts[name] = "source:" + name + "," + p.streamKey() + "@" + icecast
	}
	p.checkLayout("presenters")
	p.click("Schedule")
	// No show is on the air during the test.
	day := func(ahead int) string { return time.Now().AddDate(0, 0, ahead).Format("Mon") }
	for _, show := range [][]string{{"Breakfast jazz", "07:00", "09:00", "Morning", day(2), day(4)}, {"Late show", "23:00", "03:00", "Night", day(3)}} {
		p.click("Add an entry")
		p.fill("Name for listeners", show[0])
		p.fill("Start", show[1])
		p.fill("End", show[2])
		p.click(show[3:]...)
		p.saveEntry()
	}
	p.checkLayout("schedule")
	p.shoot("station-schedule", "")

	account := accounts["Morning"]
	connect := func(account string) *foreign.Program {
		return s.ffmpeg("-re", "-stream_loop", "-1", "-i", demoClip, "-vn", "-ar", "44100", "-ac", "2", "-f", "mp3", "icecast://"+account+"/live")
	}
	p.click("On air")
	source := connect(account)
	p.await("On the air: Morning")
	connect(accounts["Night"])
	p.await("Someone else was on the air.")
	for _, title := range []string{"Morning+news", "Sample+artist+-+High+Tide"} {
		get(t, "http://"+account+"/admin/metadata?mode=updinfo&song="+title)
		listener.await(strings.ReplaceAll(title, "+", " "))
	}
	p.checkLayout("presenter-on-air")
	p.confirm("Disconnect")
	p.await("On the air: Music")
	source.Kill()
	p.click("Clear and unblock all")
	p.Wait(timeout, `document.querySelector("#refused").hidden`)

	p.click("Settings", "Stream URL and format")
	p.fill("Name in the address", "harbor")
	p.save("Name in the address")
	p.checkLayout("settings")
	p.click("Dead air alerts", "Also alert when there is no broadcast")
	p.save("Alert after")
	p.Goto(s.url + "/studio")
	p.click("Admin", "System", "Storage", "Replay settings")
	p.fill("Storage limit for recordings", "20")
	p.save("Storage limit for recordings")
	p.click("Reach people at home", "Capacity")
	p.fill("Uplink budget per server", "16")
	p.save("Uplink budget per server")
	p.Goto(s.url + "/studio")
	p.click("Reports")
	p.await("High Tide")
	p.checkLayout("reports")

	// After a power cut, the music returns by itself, and then the presenter.
	s.node.Kill()
	s.node = node.Start(t, s.options)
	p.click("On air")
	p.await("On the air: Music")
	p.await("Harbor Sessions")
	connect(account)
	p.await("On the air: Morning")
	get(t, "http://"+icecast+"/harbor.mp3")
}

func (p tab) saveEntry() {
	p.t.Helper()
	p.click("Save")
	p.Wait(timeout, `!document.querySelector("#slot-editor")`)
}

// checkLayout expects the page to fit the width of a phone and of a laptop.
func (p tab) checkLayout(name string) {
	p.t.Helper()
	defer p.Emulate(browser.Emulation{Width: 1200, Height: 760})
	for _, width := range []int{390, 1366} {
		p.Emulate(browser.Emulation{Width: width, Height: 1400})
		if extra := browser.Eval[int](p.Page, `scrollTo(0, 0), document.documentElement.scrollWidth - innerWidth`); extra > 0 {
			p.t.Errorf("%s is %d px too wide for %d px", name, extra, width)
		}
		if *review == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(*review, fmt.Sprintf("%s-%d.png", name, width)), p.Screenshot(), 0o644); err != nil {
			p.t.Error(err)
		}
	}
}

// chooseTracks selects MP3 files whose tags have these titles.
func (p tab) chooseTracks(titles ...string) {
	p.t.Helper()
	p.await("Choose files")
	var files strings.Builder
	for i, title := range titles {
		path := filepath.Join(p.t.TempDir(), "track.mp3") // ffmpeg cannot write large tags to a pipe
		err := exec.Command(testenv.Program(p.t, "ffmpeg"), "-v", "error", "-f", "lavfi", "-i", fmt.Sprintf("sine=%d:d=150", 300+100*i),
			"-f", "lavfi", "-i", fmt.Sprintf("mandelbrot=s=480x480:start_scale=%g,hue=h=%d,trim=end_frame=1", 0.3/float64(1+9*i*i), 110*i),
			"-map", "0", "-map", "1", "-c:v", "mjpeg", "-ac", "2",
			"-metadata", fmt.Sprint("artist=Sample artist ", i+1), "-metadata", "album=Harbor Sessions",
			"-b:a", "32k", "-metadata", "title="+title, path).Run()
		assert.NoError(p.t, err)
		mp3, err := os.ReadFile(path)
		assert.NoError(p.t, err)
		fmt.Fprintf(&files, `files.items.add(new File([Uint8Array.from(atob(%q), c => c.charCodeAt())], "%d.mp3", { type: "audio/mpeg" }));`,
			base64.StdEncoding.EncodeToString(mp3), i)
	}
	p.Do(fmt.Sprintf(`{
		const files = new DataTransfer();
		%s
		const field = document.querySelector("#upload-file");
		field.files = files.files;
		field.dispatchEvent(new Event("change"));
	}`, &files))
}

func get(t *testing.T, url string) {
	t.Helper()
	response, err := http.Get(url)
	assert.NoError(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %s", url, response.Status)
	}
}
