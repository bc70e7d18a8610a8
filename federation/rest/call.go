package rest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/federation/moderation"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/playlists"
)

// call holds the state of one API request.
type call struct {
	api *API
	op  *operation
	w   http.ResponseWriter
	r   *http.Request
	now time.Time
	at  origin // the instance's origin as the client sees it

	user *catalog.User // nil for an anonymous caller
	// pass is set by maySee for a caller who has access only through a media token or password.
	pass pass

	// The resource that the path names, set by resolve.
	video    catalog.Video
	channel  catalog.Channel
	account  catalog.Account
	subject  catalog.User
	playlist playlists.Playlist
	report   moderation.Report
	request  moderation.Request

	without catalog.Muted   // the caller's mutes, for listing streams
	deed    moderation.Deed // audit log entry; see tells

	faces map[avatars.Slot]avatars.Image // see known

	// tallies holds the comment and rating counts of the videos in the reply; see count.
	tallies map[string]comments.Tally
	// followers holds the follower counts of the channels in the reply, by name; see
	// countFollowers.
	followers map[string]int
}

// pass is a media token.
type pass struct {
	token   string // "" for none
	expires time.Time
}

func (c *call) ctx() context.Context { return c.r.Context() }

// serve authenticates, authorizes and runs one request.
func (o *operation) serve(a *API, w http.ResponseWriter, r *http.Request) error {
	c := &call{api: a, op: o, w: w, r: r, now: a.now()}
	var err error
	if c.at, err = a.originOf(r); err != nil {
		return err
	}
	if err := c.authenticate(); err != nil {
		return err
	}
	if err := c.admit(); err != nil {
		return err
	}
	if err := c.resolve(); err != nil {
		return err
	}
	return o.run(c)
}

// answer writes a reply.
func (c *call) answer(reply any) error {
	switch v := reply.(type) {
	case none:
		c.w.Header().Set("Cache-Control", "no-store")
		c.w.WriteHeader(c.op.status)
		return nil
	case raw:
		return c.send(v.data, v.cache, v.kind)
	}
	var body bytes.Buffer
	e := json.NewEncoder(&body)
	e.SetEscapeHTML(false)
	if err := e.Encode(reply); err != nil {
		return fmt.Errorf("encode %s response: %w", c.op.id, err)
	}
	cache := "private, no-store"
	if c.r.Method == http.MethodGet || c.r.Method == http.MethodHead {
		if c.user == nil && c.op.access == anyone && !c.isSecret() {
			if cache = c.op.cache; cache == "" {
				cache = "no-cache"
			}
		}
	}
	return c.send(body.Bytes(), cache, "")
}

// isSecret reports whether the response may depend on a video's password or token, and so must not
// be cached.
func (c *call) isSecret() bool {
	return c.op.of == ofVideo && auth.NeedsToken(&c.video) || c.op.of == ofLive
}

// send writes a body with the content type kind, or by default the operation's. A cacheable
// response gets an ETag, which makes revalidation cheap.
func (c *call) send(body []byte, cache, kind string) error {
	h := c.w.Header()
	h.Set("Content-Type", cmp.Or(kind, c.op.replyType))
	h.Set("Cache-Control", cache)
	if !strings.Contains(cache, "no-store") {
		h.Add("Vary", "Authorization, Cookie, Host")
		sum := sha256.Sum256(body)
		tag := `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
		h.Set("Etag", tag)
		if matches(c.r.Header.Get("If-None-Match"), tag) {
			c.w.WriteHeader(http.StatusNotModified)
			return nil
		}
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	c.w.WriteHeader(c.op.status)
	if c.r.Method != http.MethodHead {
		_, _ = c.w.Write(body) // fails only if the client has gone
	}
	return nil
}

// matches reports whether an If-None-Match header matches an entity tag (RFC 9110, section 13.1.2).
func matches(field, tag string) bool {
	for one := range strings.SplitSeq(field, ",") {
		one = strings.TrimPrefix(strings.TrimSpace(one), "W/")
		if one == tag || one == "*" {
			return true
		}
	}
	return false
}
