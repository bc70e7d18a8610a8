package screenshots

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os/exec"
	"path"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestStation follows docs/station.md, with ffmpeg as a presenter's software.
func TestStation(t *testing.T) {
	icecast := foreign.FreeAddress(t)
	s := startSite(t, "--icecast", icecast)
	s.showPort(icecast, "8000")
	s.showPort(s.node.HTTP, "80")
	s.shown = append(s.shown, [2]string{"127.0.0.1", "shoal.local"})
	p := s.setUp("A radio station", "Harbor FM")

	p.click("Admin", "System", "Storage")
	p.fill("Storage limit for recordings", "20")
	p.save("Storage limit for recordings")
	p.click("Streaming", "Delivery")
	p.fill("Uplink budget per node", "16")
	p.save("Uplink budget per node")

	p.click("Studio", "Radio")
	p.fill("Title", "Harbor FM live")
	p.click("Create", "Station", "Name and format")
	studio := browser.Eval[string](p.Page, "location.href")
	p.fill("Name in the address", "harbor")
	p.save("Name in the address")

	p.click("Upload music")
	p.chooseTracks("Slow Waves", "Night Ferry")
	p.fill("Add to playlist", "Night music")
	p.click("Upload")
	p.await("Ready: 2.")

	p.Goto(studio)
	p.click("Station", "Weekly schedule")
	// Both entries are later today or tomorrow, so the fallback covers the rest of the test.
	now := time.Now()
	for i, entry := range [][2]string{{"Quiet hours", "Night music"}, {"Jazz with Ada", "None"}} {
		p.click("Add an entry")
		p.fill("Name for listeners", entry[0])
		p.fill("Start", now.Add(time.Duration(2+2*i)*time.Hour).Format("15:00"))
		p.fill("End", now.Add(time.Duration(4+2*i)*time.Hour).Format("15:00"))
		p.fill("Playlist", entry[1])
	}
	p.click("This is a show", "Also broadcast the chosen videos that are not public")
	p.save("Time zone")
	p.shoot("station-schedule", "#panel-schedule")
	p.click("Start playing now")
	p.await("Live for")

	p.click("Presenters")
	p.fill("Presenter’s name", "Ada")
	p.click("Add presenter", "Password for Ada")
	account := "source:" + browser.Eval[string](p.Page, p.find(".presenters code", "")+".textContent") + "@" + icecast
	send := []string{"-re", "-stream_loop", "-1", "-i", demoClip, "-vn", "-ar", "44100", "-ac", "2", "-f", "mp3", "icecast://" + account + "/live"}
	source := s.ffmpeg(send...)
	p.await("On the air: Ada")

	p.click("Settings", "Fallback")
	p.fill("Play", "Night music")
	p.click("Also broadcast the chosen videos that are not public")
	p.save("Play")
	p.click("Dead air alerts", "Also alert when there is no broadcast")
	p.save("Alert after")
	p.click("Replay length")
	p.fill("Start a new replay every", "1 h")
	p.save("Start a new replay every")

	listener := s.open(s.url+"/w/"+path.Base(studio), browser.Emulation{Width: 760, Height: 900})
	for _, title := range []string{"Morning+news", "The+Lighthouse+Band+-+High+Tide"} {
		get(t, "http://"+account+"/admin/metadata?mode=updinfo&song="+title)
		listener.await(strings.ReplaceAll(title, "+", " "))
	}
	listener.await("Listen in another player")
	listener.await("Quiet hours") // the second entry may be on a later day, whose list is closed
	listener.shoot("station-page", "")
	p.Reload()
	p.click("Source")
	p.await("High Tide")
	p.await("Icecast mountpoint")
	p.awaitLevel()
	p.shoot("station-studio", "")

	source.Kill()
	p.await("The fallback is on the air.")
	listener.await("Night Ferry")

	// After a power cut, the fallback returns by itself, and then the presenter.
	s.node.Kill()
	s.node = node.Start(t, s.options)
	p.Reload()
	p.await("The fallback is on the air.")
	get(t, "http://"+icecast+"/harbor.mp3")
	s.ffmpeg(send...)
	p.await("On the air: Ada")
	p.click("Station", "Play log")
	p.await("Export CSV")
}

// chooseTracks selects MP3 files whose tags have these titles.
func (p tab) chooseTracks(titles ...string) {
	p.t.Helper()
	var files strings.Builder
	for i, title := range titles {
		mp3, err := exec.Command(testenv.Program(p.t, "ffmpeg"), "-v", "error", "-i", demoClip, "-vn", "-t", "8",
			"-b:a", "32k", "-metadata", "title="+title, "-f", "mp3", "-").Output()
		if err != nil {
			p.t.Fatal(err)
		}
		fmt.Fprintf(&files, `files.items.add(new File([Uint8Array.from(atob(%q), c => c.charCodeAt())], "%d.mp3", { type: "audio/mpeg" }));`,
			base64.StdEncoding.EncodeToString(mp3), i)
	}
	p.Do(fmt.Sprintf(`{
		const files = new DataTransfer();
		%s
		const field = %s.control;
		field.files = files.files;
		field.dispatchEvent(new Event("change"));
	}`, &files, p.find("label", "File")))
}

func get(t *testing.T, url string) {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %s", url, response.Status)
	}
}
