package web_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestDamagedReplay changes one byte of a replay, which only playing it can reveal.
func TestDamagedReplay(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	s := ownSite(t, "--data", data)
	video := s.newReplay(s.root, "Opening night", 8*time.Second)
	files, err := filepath.Glob(filepath.Join(data, "recordings", "*", "main*.mp4"))
	assert.NoError(t, err)
	if len(files) == 0 {
		t.Fatal("the replay has no file")
	}
	content, err := os.ReadFile(files[0])
	assert.NoError(t, err)
	damaged := bytes.Clone(content)
	damaged[len(damaged)-10]++
	assert.NoError(t, os.WriteFile(files[0], damaged, 0o640))

	p := s.openAs(s.root, browser.Emulation{Width: 390, Height: 800, Phone: true})
	p.Goto(s.URL + "/w/" + video)
	p.Wait(waitTimeout, `document.querySelector('video')?.readyState > 0`)
	p.Goto(s.URL + "/admin/overview")
	const problem = "[data-problem=replay_damaged]"
	p.Wait(waitTimeout, contains(problem, "Opening night"))
	auditPage(t, p, "replay-damaged")

	assert.NoError(t, os.WriteFile(files[0], content, 0o640))
	p.Wait(waitTimeout, `!document.querySelector('`+problem+`')`)
}
