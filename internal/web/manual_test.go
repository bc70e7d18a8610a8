package web_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

var (
	// alertKey matches the key of an alert's or a finding's title, and captures its topic.
	alertKey    = regexp.MustCompile(`^((?:problem|finding)\.\w+)\.title$|^(check\.\w+)\.advice$`)
	manualLink  = regexp.MustCompile(`(?:href|src)="(/help[^"]*|/assets/[^"]+|#[^"]+)"`)
	nextHeading = regexp.MustCompile(`<h[1-6]`)
	// settingsLink matches a link to a page of Admin, a station or the moderators.
	settingsLink = regexp.MustCompile(`href="(/(?:admin|station|moderation)/[\w-]+)`)
)

// helpTopics returns the topic of every alert, studio finding and page that needs a login.
func helpTopics(t *testing.T, base string) map[string]bool {
	topics := map[string]bool{}
	files, _ := filepath.Glob("ui/locales/en/*.json")
	for _, file := range files {
		data, err := os.ReadFile(file)
		assert.NoError(t, err)
		var texts map[string]string
		assert.NoError(t, json.Unmarshal(data, &texts))
		for key := range texts {
			if match := alertKey.FindStringSubmatch(key); match != nil {
				topics[match[1]+match[2]] = true
			}
		}
	}
	for _, path := range allPages {
		page := body(t, get(t, base+path))
		if strings.Contains(page, `id="forbidden"`) {
			topics[path] = true
		}
		for _, match := range settingsLink.FindAllStringSubmatch(page, -1) {
			topics[match[1]] = true
		}
	}
	return topics
}

// TestHelpLinks follows the link of every topic, and then every link in the manual.
//
//shoal:test quick
func TestHelpLinks(t *testing.T) {
	base := sharedServer.get(t).base
	topics := helpTopics(t, base)
	for _, topic := range []string{"problem.disk_low", "check.clock", "finding.b_frames", "/studio", "/admin/users"} {
		if !topics[topic] {
			t.Fatalf("the topics lack %s", topic)
		}
	}
	links := []string{"/help"}
	for topic := range topics {
		section := get(t, base+"/help?topic="+topic).Header.Get("Location")
		if !strings.HasPrefix(section, "/help/") {
			t.Errorf("no section of the manual has the comment <!-- help: %s -->", topic)
		}
		links = append(links, section)
	}

	pages := map[string]string{}
	for i := 0; i < len(links); i++ {
		path, fragment, _ := strings.Cut(links[i], "#")
		if _, loaded := pages[path]; !loaded {
			response := get(t, base+path)
			if response.StatusCode != http.StatusOK {
				t.Errorf("%s: %s", path, response.Status)
			}
			pages[path] = body(t, response)
			links = append(links, linksInManual(path, pages[path])...)
		}
		if fragment != "" && !strings.Contains(pages[path], `id="`+fragment+`"`) {
			t.Errorf("%s has no section %s", path, fragment)
		}
	}

	guides, _ := filepath.Glob("../../docs/[a-z]*.md")
	for _, guide := range guides {
		if name := strings.TrimSuffix(filepath.Base(guide), ".md"); !strings.Contains(pages["/help"], `"/help/`+name+`"`) {
			t.Errorf("docs/README.md does not list %s.md", name)
		}
	}
	if response := get(t, base+"/help/nothing"); response.StatusCode != http.StatusNotFound {
		t.Errorf("a missing page: %s", response.Status)
	}
}

// TestHelpAnswers checks that the sections of the most common problems name the remedy.
//
//shoal:test quick
func TestHelpAnswers(t *testing.T) {
	base := sharedServer.get(t).base
	for topic, remedy := range map[string]string{
		"finding.audio_silent":   "unmute the microphone",
		"problem.dead_air":       "unmute the microphone",
		"finding.b_frames":       "B-frames",
		"finding.clock_slow":     "faster preset",
		"check.udp":              "rmem_max",
		"check.dns":              "DNS record",
		"check.temperature":      "heat sink",
		"problem.undervoltage":   "official power supply",
		"problem.disk_failed":    "plug it in again",
		"problem.quota_exceeded": "raise the quota",
		"problem.node_rejected":  "Do not erase",
		"status.source_lost":     "start it again",
	} {
		url := get(t, base+"/help?topic="+topic).Header.Get("Location")
		path, fragment, _ := strings.Cut(url, "#")
		_, rest, _ := strings.Cut(body(t, get(t, base+path)), `id="`+fragment+`"`)
		if section := nextHeading.Split(rest, 2)[0]; !strings.Contains(section, remedy) {
			t.Errorf("the help for %s is %s, which does not say %q", topic, url, remedy)
		}
	}
}

// linksInManual returns the local links and images of the page at path.
func linksInManual(path, page string) []string {
	if !strings.HasPrefix(path, "/help") {
		return nil
	}
	var links []string
	for _, match := range manualLink.FindAllStringSubmatch(page, -1) {
		link := match[1]
		if strings.HasPrefix(link, "#") {
			link = path + link
		}
		links = append(links, link)
	}
	return links
}

// TestManual reads and searches the manual on a node and as a static site.
func TestManual(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	script := testenv.Command(t, "node", "manual-site.mjs", filepath.Join(dir, "manual"))
	if output, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	static := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer static.Close()

	s := sharedSite(t)
	p := s.open(browser.Emulation{Width: 390, Height: max(800, *height), Phone: true, Language: "fr"})
	p.Goto(s.URL + "/help?topic=problem.disk_low")
	p.Wait(waitTimeout, contains(":target", "Disk space")+" && "+visible("#manual-language"))
	p.Wait(waitTimeout, contains("#manual-language", "en anglais"))
	readManual(t, p, s.URL, "manual-phone")

	p = browser.Shared(t).Open(t, browser.Emulation{Width: 1366, Height: max(768, *height), Dark: true})
	p.Goto(static.URL + "/manual/")
	readManual(t, p, static.URL, "manual-site")
}

func readManual(t *testing.T, p *browser.Page, origin, name string) {
	t.Helper()
	p.Click("#manual-contents a[href*=venue]")
	p.Wait(waitTimeout, contains("h1", "Stream an event")+` && document.readyState === 'complete'`)
	p.Wait(waitTimeout, `document.querySelector('article img') && [...document.images].every((i) => i.naturalWidth > 0)`)
	auditPage(t, p, name)

	p.Click("#manual-search")
	p.Press("no sound")
	p.Wait(waitTimeout, contains("#manual-results a", "No sound"))
	p.Do(`document.querySelector('#manual-search').value = ''`)
	p.Press("factory reset")
	p.Wait(waitTimeout, contains("#manual-results a", "Factory reset"))
	auditPage(t, p, name+"-search")
	p.Click("#manual-results a")
	p.Wait(waitTimeout, contains(":target", "Factory reset"))
	for _, url := range p.Requests() {
		if !strings.HasPrefix(url, origin) && !strings.HasPrefix(url, "data:") {
			t.Errorf("the manual loads %s", url)
		}
	}
}
