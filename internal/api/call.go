package api

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/sys/effect/loss"
)

// Call holds the state of one API request.
type Call struct {
	Server  *Server
	Op      *Operation
	Writer  http.ResponseWriter
	Request *http.Request
	Now     time.Time
	Origin  Origin // the instance's origin as the client sees it

	User *catalog.User // nil for an anonymous caller
	// Grant is set by CheckVideo for a caller who has access only through a media token
	// or password.
	Grant Grant

	// The resource that the path names, set by the operation's Subject.
	Video      catalog.Video
	Channel    catalog.Channel
	Account    catalog.Account
	TargetUser catalog.User

	AuditTarget, AuditText string // see Audit
	State                  any    // see Options.NewState

	readOnly bool   // the caller has a read-only API token
	revision string // of the resource that a GET returns; "" for none
}

// Grant is the media token that gives the caller access to a video that is not public. A media
// token is an expiring credential for one video, which clients send in the URL's query.
type Grant struct {
	Token   string // "" for none
	Expires time.Time
}

// Context returns the request's context, which names the user if there is one.
func (c *Call) Context() context.Context {
	if c.User == nil {
		return c.Request.Context()
	}
	return auth.WithUser(c.Request.Context(), c.User.ID)
}

// serve authenticates, authorizes and runs one request. The user argument is nil for a request from
// the network. Call.Invoke sets it to run an operation as that user.
func (s *Server) serve(op *Operation, w http.ResponseWriter, r *http.Request, user *catalog.User) (err error) {
	c := &Call{Server: s, Op: op, Writer: w, Request: r, Now: s.Now(), User: user}
	if s.NewState != nil {
		c.State = s.NewState(c)
	}
	if c.Origin, err = s.Origin(r); err != nil {
		return err
	}
	// A caller may be blocked, demoted or logged out while a change is in progress. requireAccess,
	// below, then makes the request's writes fail. To detect a logout of all users, it needs the
	// signing key from before authentication, which readLogin reads.
	login, err := c.readLogin()
	if err != nil {
		return err
	}
	if !c.isChange() {
		return c.serveRead()
	}
	if err := c.admit(); err != nil {
		return err
	}
	if c.User != nil {
		release := c.requireAccess(login)
		defer release()
	}
	if c.HasRevision() {
		release, err := c.requireRevision()
		if err != nil {
			return err
		}
		defer release()
	}
	// An invoked operation is a part of the request that has invoked it.
	if c.User == nil || user != nil {
		return op.Run(c)
	}
	release := c.requireConfirmation()
	defer release()
	err = op.Run(c)
	if unconfirmed, ok := errors.AsType[*loss.Error](err); ok {
		return c.describeLosses(unconfirmed)
	}
	return err
}

// admit identifies the caller, checks their access, and loads the operation's Subject.
func (c *Call) admit() error {
	if err := c.authenticate(); err != nil {
		return err
	}
	if err := c.authorize(); err != nil {
		return err
	}
	if c.Op.Subject == nil || c.Op.Subject.Load == nil {
		return nil
	}
	return c.Op.Subject.Load(c, c.Request.PathValue("id"))
}

// serveRead runs a GET or HEAD request.
func (c *Call) serveRead() error {
	if err := c.admit(); err != nil {
		return err
	}
	if err := c.loadRevision(); err != nil {
		return err
	}
	// The reply may show the caller or the Subject, which must not be older than the revision.
	if c.revision != "" {
		if err := c.admit(); err != nil {
			return err
		}
	}
	return c.Op.Run(c)
}

// checkVersion returns state.ErrNotYet if the operation needs a newer set of Raft commands
// (Op.Since) than the cluster uses. That happens during a rolling upgrade, until all nodes are
// upgraded.
func (c *Call) checkVersion() error {
	if c.Op.Since > 0 && c.Server.CommandSet() < c.Op.Since {
		return state.ErrNotYet
	}
	return nil
}

// Audit sets the target and text of the request's audit log entry. A handler calls it if the
// request's path does not name the target, or to log an operation that any user may perform.
func (c *Call) Audit(target, text string) { c.AuditTarget, c.AuditText = target, text }

// WriteAudit writes the request's audit log entry, if it needs one.
func (c *Call) WriteAudit() error {
	if c.Server.Audit == nil {
		return nil
	}
	return c.Server.Audit(c)
}

// Finish writes the audit log entry and the reply of a request that has succeeded.
func (c *Call) Finish(reply any) error {
	if err := c.WriteAudit(); err != nil {
		return err
	}
	return c.Respond(reply)
}

// Respond writes a reply: no body for None, the bytes of a Raw, and JSON for any other type. Only
// anonymous GET and HEAD requests get JSON that may be cached.
func (c *Call) Respond(reply any) error {
	switch v := reply.(type) {
	case None:
		c.Writer.Header().Set("Cache-Control", "no-store")
		c.Writer.WriteHeader(c.Op.Status)
		return nil
	case Raw:
		return c.send(v.Data, v.Cache, v.Type)
	}
	var body bytes.Buffer
	e := json.NewEncoder(&body)
	e.SetEscapeHTML(false)
	if err := e.Encode(reply); err != nil {
		return fmt.Errorf("encode %s response: %w", c.Op.ID, err)
	}
	cacheControl := "private, no-store"
	if c.Request.Method == http.MethodGet || c.Request.Method == http.MethodHead {
		if c.User == nil && c.Op.Access == Anyone && !c.dependsOnSecret() {
			if cacheControl = c.Op.Cache; cacheControl == "" {
				cacheControl = "no-cache"
			}
		}
	}
	return c.send(body.Bytes(), cacheControl, "")
}

// dependsOnSecret reports whether the response may depend on a video's password or token, and so
// must not be cached. A live stream's routes can return its stream key.
func (c *Call) dependsOnSecret() bool {
	return c.Op.Subject == VideoSubject && auth.NeedsToken(&c.Video) || c.Op.Subject == LiveSubject
}

// send writes a body with the given Cache-Control value. An empty contentType means the operation's
// ReplyType. A cacheable response gets an ETag, which makes revalidation cheap.
func (c *Call) send(body []byte, cacheControl, contentType string) error {
	h := c.Writer.Header()
	h.Set("Content-Type", cmp.Or(contentType, c.Op.ReplyType))
	h.Set("Cache-Control", cacheControl)
	if c.revision != "" {
		h.Set("Etag", `"`+c.revision+`"`)
	}
	if !strings.Contains(cacheControl, "no-store") {
		h.Add("Vary", "Authorization, Cookie, Host")
		sum := sha256.Sum256(body)
		tag := `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
		h.Set("Etag", tag)
		if etagMatches(c.Request.Header.Get("If-None-Match"), tag) {
			c.Writer.WriteHeader(http.StatusNotModified)
			return nil
		}
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	c.Writer.WriteHeader(c.Op.Status)
	if c.Request.Method != http.MethodHead {
		_, _ = c.Writer.Write(body) // fails only if the client has gone
	}
	return nil
}

// etagMatches reports whether an If-None-Match header matches an entity tag (RFC 9110, section
// 13.1.2).
func etagMatches(header, tag string) bool {
	for candidate := range strings.SplitSeq(header, ",") {
		candidate = strings.TrimPrefix(strings.TrimSpace(candidate), "W/")
		if candidate == tag || candidate == "*" {
			return true
		}
	}
	return false
}
