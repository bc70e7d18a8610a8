package app_test

import (
	"cmp"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
)

// editable is something that an operation edits. Paths are relative to /api/v1/shoal.
type editable struct {
	path string
	read string // the GET that shows it, if that has another path
	// bodies are at least two edits, each of which changes what those before it have left. Those of an
	// operation that keeps omitted fields have one field each, to show that each is in the revision.
	bodies []string
	// isPersonal is set if only one user can edit it.
	isPersonal bool
}

// TestConcurrentEdits has two clients edit from the same revision, with every PUT of the API.
//
//shoal:test e2e
func TestConcurrentEdits(t *testing.T) {
	t.Parallel()
	address := foreign.FreeAddress(t)
	s := startGrantSite(t, remoteSite{}, "--http", address, "--public-url", "https://"+address) // which turns on federation
	var document struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	s.must("GET", "/openapi.json", "", &document)
	unused := maps.Clone(editables)
	for _, path := range slices.Sorted(maps.Keys(document.Paths)) {
		id := document.Paths[path]["put"].OperationID
		if id == "" || withoutRevisions[id] != "" {
			continue
		}
		delete(unused, id)
		create := editables[id]
		if create == nil {
			t.Errorf("%s: give PUT %s an api.Resource, and list it in editables", id, path)
			continue
		}
		e := create(s)
		t.Run(id, func(t *testing.T) { e.check(adminClient{t, s.url, s.client}, adminClient{t, s.url, s.author.client}) })
	}
	for id := range unused {
		t.Errorf("editables has the unknown operation %s", id)
	}

	expect := func(want int, method, path, revision, body string) {
		if status := s.edit(method, path, revision, body, nil); status != want {
			t.Errorf("%s %s with If-Match %s: status %d, want %d", method, path, revision, status, want)
		}
	}
	// An operation without revisions must not pretend to have checked one.
	expect(http.StatusPreconditionFailed, "PUT", "/../videos/"+s.replay()+"/rate", `"1"`, `{"rating":"like"}`)

	// DELETE checks too. A stream's other settings are no conflict, and neither is a proxy's change of the tag.
	path := "/lives/" + s.streamWith("deadair", `{"seconds":20}`)
	compressed := `W/` + strings.TrimSuffix(s.revision(path+"/deadair"), `"`) + `-gzip"`
	s.must("PUT", path+"/rollover", `{"minutes":60}`, nil)
	expect(http.StatusPreconditionFailed, "DELETE", path+"/deadair", `"1"`, "")
	expect(http.StatusNoContent, "DELETE", path+"/deadair", compressed, "")
}

func (e editable) check(c, other adminClient) {
	if e.isPersonal {
		other = c
	}
	read := cmp.Or(e.read, e.path)
	mustSave := func(revision, body string) {
		before := c.revision(read)
		if status := c.edit("PUT", e.path, revision, body, nil); status >= 300 {
			c.Errorf("%.80q with If-Match %s: status %d", body, revision, status)
		}
		if c.revision(read) == before {
			c.Errorf("%.80q has not changed the revision", body)
		}
	}
	mustConflict := func(revision, body string, meanwhile func()) {
		if status := other.edit("PUT", e.path, revision, body, meanwhile); status != http.StatusPreconditionFailed {
			c.Errorf("%.80q from an outdated revision: status %d", body, status)
		}
	}
	last := len(e.bodies) - 1
	for i, first := range e.bodies[:last] {
		seen, second := c.revision(read), e.bodies[i+1]
		// The first client saves after the node has accepted the second one's If-Match.
		var saved string
		mustConflict(seen, second, func() {
			mustSave(seen, first)
			saved = c.revision(read)
		})
		mustConflict(seen, second, nil)
		if c.revision(read) != saved {
			c.Errorf("%.80q was refused, but has changed the revision", second)
		}
	}
	mustSave("", e.bodies[last]) // as from a script that knows no revisions
}

// urlOf resolves "..", because a redirect would need the body twice.
func (c adminClient) urlOf(path string) string {
	return c.url + strings.Replace("/api/v1/shoal"+path, "/shoal/..", "", 1)
}

// revision returns the ETag of a path.
func (c adminClient) revision(path string) string {
	c.Helper()
	req, err := http.NewRequestWithContext(c.Context(), "GET", c.urlOf(path), nil)
	assert.NoError(c, err)
	res, err := c.client.Do(req)
	assert.NoError(c, err)
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK || res.Header.Get("ETag") == "" {
		c.Errorf("GET %s: status %d with ETag %q", path, res.StatusCode, res.Header.Get("ETag"))
	}
	return res.Header.Get("ETag")
}

// edit sends a change, and returns its status. If meanwhile is set, it runs once the handler waits
// for the body.
func (c adminClient) edit(method, path, revision, body string, meanwhile func()) int {
	c.Helper()
	reader := io.Reader(strings.NewReader(body))
	if meanwhile != nil {
		reader = delayedBody{reader, sync.OnceFunc(meanwhile)}
	}
	req, err := http.NewRequestWithContext(c.Context(), method, c.urlOf(path), reader)
	assert.NoError(c, err)
	req.ContentLength = int64(len(body))
	req.Header.Set("Content-Type", contentTypeOf(body))
	req.Header.Set("Origin", c.url)
	if revision != "" {
		req.Header.Set("If-Match", revision)
	}
	if meanwhile != nil {
		req.Header.Set("Expect", "100-continue")
	}
	client := http.Client{Jar: c.client.Jar, Transport: &http.Transport{DisableKeepAlives: true, ExpectContinueTimeout: time.Minute}}
	res, err := client.Do(req)
	assert.NoError(c, err)
	defer res.Body.Close()
	if reply, _ := io.ReadAll(res.Body); res.StatusCode >= 400 && res.StatusCode != http.StatusPreconditionFailed {
		c.Logf("%s %s: %s", method, path, reply)
	}
	return res.StatusCode
}

func contentTypeOf(body string) string {
	switch {
	case strings.HasPrefix(body, "WEBVTT"):
		return "text/vtt"
	case strings.HasPrefix(body, "\x89PNG"):
		return "image/png"
	}
	return "application/json"
}

// delayedBody calls a function before it is read.
type delayedBody struct {
	io.Reader
	before func()
}

func (b delayedBody) Read(p []byte) (int, error) {
	b.before()
	return b.Reader.Read(p)
}
