package app_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
)

// TestLossesAreAnnounced runs every operation that changes something, as a page would. Whatever is gone
// afterwards must have been named by the request, or listed in a refusal that has changed nothing.
//
//shoal:test e2e
func TestLossesAreAnnounced(t *testing.T) {
	t.Parallel()
	address := foreign.FreeAddress(t)
	s := &lossSite{
		grantSite: startGrantSite(t, remoteSite{}, "--http", address, "--public-url", "https://"+address), // which turns on federation
		covered:   map[string]bool{},
	}
	s.readOperations()
	s.readSchema()
	s.furnish()
	for _, c := range changes {
		s.run(c)
	}
	for _, id := range slices.Sorted(maps.Keys(editables)) {
		s.runEdits(id, editables[id](s.grantSite))
	}
	s.run(change{op: "updateSettings", body: s.settingsWithLimit(0), asks: "future_replays video"})

	for reason, ids := range changesNotRun {
		for id := range strings.FieldsSeq(ids) {
			if s.covered[id] || s.operations[id].method == "" {
				t.Errorf("%s is run or unknown, but listed under %q", id, reason)
			}
			s.covered[id] = true
		}
	}
	for id, op := range s.operations {
		if !s.covered[id] && op.method != "GET" {
			t.Errorf("list %s (%s %s) in changes", id, op.method, op.path)
		}
	}
}

// change is a request. Its texts may contain the $values that earlier ones have kept.
type change struct {
	op   string // the operation's ID
	args string // the path's parameters, separated by spaces
	body string
	as   string // the user; "" for root
	keep string // NAME=FIELD keeps the first such field of the reply as $NAME
	// takes is announcement.takes, and asks has the kinds or types of the losses that must be listed, sorted.
	takes, asks string
	revision    string // for If-Match
}

type operation struct{ method, path string }

type lossSite struct {
	*grantSite
	operations map[string]operation // by ID
	schema     siteSchema
	latest     siteState
	covered    map[string]bool
	values     map[string]string
	users      map[string]adminClient
}

func (s *lossSite) readOperations() {
	var document struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	s.must("GET", "/openapi.json", "", &document)
	s.operations = map[string]operation{}
	for path, methods := range document.Paths {
		for method, op := range methods {
			s.operations[op.OperationID] = operation{strings.ToUpper(method), path}
		}
	}
}

func (s *lossSite) expand(text string) string {
	return os.Expand(text, func(name string) string {
		if s.values[name] == "" {
			s.Fatalf("no value for $%s", name)
		}
		return s.values[name]
	})
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

func (s *lossSite) run(c change) {
	args := strings.Fields(s.expand(c.args))
	path := pathParameter.ReplaceAllStringFunc(s.operations[c.op].path, func(string) (arg string) {
		arg, args = args[0], args[1:]
		return arg
	})
	c.body = s.expand(c.body)
	reply := s.check(c, path)
	if name, field, ok := strings.Cut(c.keep, "="); ok {
		match := regexp.MustCompile(`"` + field + `":"?([^",}]+)`).FindSubmatch(reply)
		if match == nil {
			s.Fatalf("%s: no %s in %s", c.op, field, reply)
		}
		s.values[name] = string(match[1])
	}
}

// runEdits saves each of a PUT's bodies, and then removes the value if its path has a DELETE that is not covered yet.
func (s *lossSite) runEdits(id string, e editable) {
	path := strings.TrimPrefix(s.urlOf(e.path), s.url)
	takes := editTakes[id]
	for _, op := range s.node.FeatureOperations() {
		if op.ID == id && op.Grant != nil {
			takes += " " + strings.ReplaceAll(*op.Grant, " ", "_")
		}
	}
	for _, body := range e.bodies {
		s.check(change{op: id, body: body, takes: takes, revision: s.revision(cmp.Or(e.read, e.path))}, path)
	}
	for other, op := range s.operations {
		if op == (operation{"DELETE", s.operations[id].path}) && !s.covered[other] {
			s.check(change{op: other, takes: takes + " stream_config site_config"}, path)
		}
	}
}

// check makes a change, confirms its losses if it is asked to, and returns the reply.
func (s *lossSite) check(c change, path string) []byte {
	s.covered[c.op] = true
	before := s.readState()
	status, reply := s.send(c, path, "ask")
	var refusal struct{ Losses []listedLoss }
	if token := node.Confirmation(status, reply); token != "" {
		assert.NoError(s, json.Unmarshal(reply, &refusal))
		for _, fault := range before.unannounced(s.readState(), announcement{path: "/"}) {
			s.Errorf("%s was refused, but has taken %s", c.op, fault)
		}
		status, reply = s.send(c, path, token)
	}
	if status >= 400 {
		s.Errorf("%s: %s: status %d: %s", c.op, path, status, reply)
	}
	var asked []string
	for _, l := range refusal.Losses {
		asked = append(asked, strings.ReplaceAll(cmp.Or(l.Type, l.Kind), " ", "_"))
	}
	if slices.Sort(asked); strings.Join(asked, " ") != c.asks {
		s.Errorf("%s has asked about %+v, want %q", c.op, refusal.Losses, c.asks)
	}
	assert.NoError(s, s.node.EnforceLimits(s.Context()))
	after := s.readState()
	announced := announcement{path: path, takes: strings.Fields(c.takes), losses: refusal.Losses}
	for _, fault := range before.unannounced(after, announced) {
		s.Errorf("%s has silently taken %s", c.op, fault)
	}
	for _, r := range after.tables["recording"] {
		if name := after.videoOf(r)["name"]; announced.lists("video", name) {
			s.Errorf("%s has listed %v, which is still there", c.op, name)
		}
	}
	return reply
}

func (s *lossSite) send(c change, path, confirm string) (status int, reply []byte) {
	body := any(node.JSON(c.body))
	switch field, isImage := strings.CutPrefix(c.body, "image in "); {
	case isImage:
		body = node.Files{field: []byte(blankPNG(200))}
	case contentTypeOf(c.body) != "application/json":
		body = []byte(c.body)
	}
	account := node.NewAccount(s.url, s.users[c.as].client).WithHeader(node.HeaderConfirm, confirm)
	account = account.WithHeader("If-Match", c.revision)
	if strings.HasPrefix(c.body, "WEBVTT") {
		account = account.WithHeader("Content-Type", "text/vtt")
	}
	res, reply, err := account.Do(s.Context(), s.operations[c.op].method, path, body)
	assert.NoError(s, err)
	return res.StatusCode, reply
}

func (c adminClient) settingsWithLimit(maxBytes int64) string {
	var settings []byte
	c.must("GET", "/settings", "", &settings)
	return regexp.MustCompile(`"maxBytes":-?\d+`).ReplaceAllString(string(settings), fmt.Sprint(`"maxBytes":`, maxBytes))
}

// A confirmation applies to the list that was shown, and a script's DELETE needs none.
//
//shoal:test e2e
func TestConfirmation(t *testing.T) {
	t.Parallel()
	s := startGrantSite(t, remoteSite{})
	send := func(method, path, confirm, body string) (status int, token string) {
		account := node.NewAccount(s.url, s.client).WithHeader(node.HeaderConfirm, confirm)
		res, reply, err := account.Do(t.Context(), method, "/api/v1"+path, node.JSON(body))
		assert.NoError(t, err)
		return res.StatusCode, node.Confirmation(res.StatusCode, reply)
	}
	expect := func(want int, method, path, confirm, body string) (token string) {
		t.Helper()
		status, token := send(method, path, confirm, body)
		if status != want {
			t.Fatalf("%s %s with %q: status %d, want %d", method, path, confirm, status, want)
		}
		return token
	}
	addStream := func(channel string) {
		s.must("POST", "/../videos/live", `{"name":"Hall","channelId":`+channel+`,"privacy":3}`, nil)
	}
	channel := s.field("id", "POST", "/../video-channels", `{"name":"first","displayName":"First"}`)
	addStream(channel)
	shown := expect(http.StatusConflict, "DELETE", "/video-channels/first", "ask", "")
	addStream(channel)
	grown := expect(http.StatusConflict, "DELETE", "/video-channels/first", shown, "")
	expect(http.StatusNoContent, "DELETE", "/video-channels/first", grown, "")

	addStream(s.field("id", "POST", "/../video-channels", `{"name":"second","displayName":"Second"}`))
	// adminClient.edit sends no header, like a script.
	if status := s.edit("DELETE", "/../video-channels/second", "", "", nil); status != http.StatusNoContent {
		t.Errorf("a plain DELETE: status %d", status)
	}
	if status := s.edit("PUT", "/settings", "", s.settingsWithLimit(0), nil); status != http.StatusConflict {
		t.Errorf("a storage limit of 0: status %d", status)
	}
	if status := s.edit("PUT", "/settings?force=true", "", s.settingsWithLimit(0), nil); status != http.StatusOK {
		t.Errorf("a storage limit of 0 with force: status %d", status)
	}
}
