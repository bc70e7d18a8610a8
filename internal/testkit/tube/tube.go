// Package tube simulates a PeerTube 6.3 instance for tests. The instance follows the node under
// test over ActivityPub. It verifies signatures, and fetches announced objects together with the
// objects that they reference. Anything that PeerTube would reject is recorded as a fault of the
// node. See PeerTube's lib/activitypub and middlewares/activitypub.ts.
//
// Like PeerTube, it responds once the signature is verified and then processes activities one at a
// time. Each activity is processed on its own goroutine, which finishes before the test ends.
package tube

import (
	"bytes"
	"context"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/federation/activitypub"
	"shoal/federation/actors/actorstest"
	"shoal/federation/httpsig"
	"shoal/federation/ldsig"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

// thumbnailPath is the path of every video's thumbnail, and jpegMagic is the JPEG signature.
const thumbnailPath, jpegMagic = "/film.jpg", "\xff\xd8\xff"

// requestTimeout is longer than PeerTube's, to allow for a busy machine.
const requestTimeout = 30 * time.Second

// ReceivedActivity is an activity that the instance has received, with a valid signature.
type ReceivedActivity struct {
	*activitypub.Activity
	Inbox string // URL path of the inbox that received it
	At    time.Time
	Video *activitypub.Video // the video that it concerns, as of that time, or nil
}

// CacheFile returns the CacheFile (a mirror announcement) that the activity creates or undoes for
// the given video. It returns nil if there is none.
func (h ReceivedActivity) CacheFile(video string) *activitypub.CacheFile {
	object := h.Object.Object
	if undone, ok := object.(*activitypub.Activity); ok {
		object = undone.Object.Object
	}
	if file, ok := object.(*activitypub.CacheFile); ok && file.Object == video {
		return file
	}
	return nil
}

// Tube is a simulated remote PeerTube instance. It is safe for concurrent use.
type Tube struct {
	*actorstest.Instance
	tb         testing.TB
	client     *fetch.Client // for PeerTube's own fetches
	httpClient *http.Client  // for requests that tests send
	rules      activitypub.Rules

	mu        sync.Mutex
	received  []ReceivedActivity
	faults    []string
	owners    map[string]string             // owning account of each known video
	actors    map[string]*activitypub.Actor // cache by ID
	processed chan struct{}                 // closed when all received activities are processed
}

// New starts an instance that trusts the certificates in the given PEM file.
func New(tb testing.TB, roots string) *Tube {
	tb.Helper()
	text, err := os.ReadFile(roots)
	assert.NoError(tb, err)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(text)
	t := &Tube{
		Instance:  actorstest.New(tb),
		tb:        tb,
		rules:     activitypub.Rules{Local: true},
		owners:    map[string]string{},
		actors:    map[string]*activitypub.Actor{},
		processed: make(chan struct{}),
		client: fetch.New(fetch.Options{
			UserAgent: "PeerTube/6.3.3 (a model)",
			Roots:     pool,
			Private:   []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
		}),
	}
	close(t.processed) // nothing has been received yet
	tb.Cleanup(t.client.Close)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, MaxIdleConnsPerHost: 64}
	tb.Cleanup(transport.CloseIdleConnections)
	t.httpClient = &http.Client{Transport: transport}
	tb.Cleanup(t.awaitProcessed)
	t.Handle("/inbox", t.serveInbox)
	t.Handle(thumbnailPath, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, jpegMagic) })
	for _, a := range []*activitypub.Actor{t.Instance.Instance, t.Account, t.Channel} {
		t.Handle(strings.TrimPrefix(a.Inbox, t.URL), t.serveInbox)
	}
	return t
}

// Roots writes a PEM file with the certificate of all instances of this package, for a node's
// --federation.roots.
func Roots(tb testing.TB) string {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "roots.pem")
	certificate := &pem.Block{Type: "CERTIFICATE", Bytes: actorstest.New(tb).Certificate().Raw}
	assert.NoError(tb, os.WriteFile(path, pem.EncodeToMemory(certificate), 0o600))
	return path
}

// Activities returns the received activities with the given type and object. "" matches any.
func (t *Tube) Activities(kind, object string) (all []ReceivedActivity) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, h := range t.received {
		if (kind == "" || h.Type == kind) && (object == "" || h.Object.ID() == object) {
			all = append(all, h)
		}
	}
	return all
}

// awaitProcessed waits until all received activities are processed.
func (t *Tube) awaitProcessed() {
	t.mu.Lock()
	last := t.processed
	t.mu.Unlock()
	<-last
}

// Faults lists everything received that PeerTube would have rejected.
func (t *Tube) Faults() []string {
	t.awaitProcessed()
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.faults)
}

// SignMode selects the way in which a request is signed.
type SignMode int

// Signing modes. Valid is a valid signature, and Forged uses the wrong key. PastDated is dated too
// far in the past, and FutureDated too far in the future.
const (
	Valid SignMode = iota
	Forged
	PastDated
	FutureDated
)

// Signed builds an inbox request signed as an actor of this instance. A document of type []byte is
// sent unchanged, and any other value is encoded as JSON.
func (t *Tube) Signed(inbox, actor string, doc any, mode SignMode) *http.Request {
	t.tb.Helper()
	key, now := actorstest.Key(), time.Now()
	switch mode {
	case Forged:
		key = actorstest.Other()
	case PastDated:
		now = now.Add(-httpsig.Skew - time.Minute)
	case FutureDated:
		now = now.Add(httpsig.Skew + time.Minute)
	}
	return actorstest.Signed(t.tb, inbox, actor, doc, key, now)
}

// NewSender starts another instance that only sends activities.
func NewSender(t *Tube) *actorstest.Instance {
	t.tb.Helper()
	return actorstest.New(t.tb)
}

// PostActivity sends an activity to an inbox, signed as an actor of this instance, and returns the
// response status.
func (t *Tube) PostActivity(inbox, actor string, doc any) int {
	t.tb.Helper()
	return t.Send(t.Signed(inbox, actor, doc, Valid))
}

// Send sends r unchanged and returns the response status, or 0 if there is no response.
func (t *Tube) Send(r *http.Request) int {
	res, err := t.httpClient.Do(r)
	if err != nil {
		return 0
	}
	_, _ = io.Copy(io.Discard, res.Body)
	_ = res.Body.Close()
	return res.StatusCode
}

// PublishVideo publishes a public video in the channel.
func (t *Tube) PublishVideo(name string) *activitypub.Video {
	return t.publish(name, func(*activitypub.VideoFacts) {})
}

// Live publishes the current state of a permanent stream in the channel. The last argument is the
// path of the stream's HLS playlist, or "" if the stream is not live.
func (t *Tube) Live(id, name, playlist string) *activitypub.Video {
	return t.publish(name, func(f *activitypub.VideoFacts) {
		f.UUID, f.Seconds, f.HLS, f.Live = id, 0, nil, &activitypub.LiveFacts{Phase: activitypub.Waiting, Permanent: true}
		if playlist != "" {
			f.HLS, f.Live.Phase = &activitypub.HLSFacts{Playlist: t.URL + playlist}, activitypub.Running
		}
	})
}

func (t *Tube) publish(name string, change func(*activitypub.VideoFacts)) *activitypub.Video {
	t.tb.Helper()
	now := time.Now()
	facts := activitypub.VideoFacts{
		UUID:      uuid.NewString(),
		Account:   t.Account.PreferredUsername,
		Channel:   t.Channel.PreferredUsername,
		Name:      name,
		Comments:  activitypub.CommentsOn,
		Published: now,
		Updated:   now,
		Seconds:   60,
		Pictures:  []activitypub.Image{{URL: t.URL + thumbnailPath, Width: 850, Height: 480}},
		HLS:       &activitypub.HLSFacts{Playlist: t.URL + "/film.m3u8"},
	}
	change(&facts)
	v, err := t.Video(facts)
	assert.NoError(t.tb, err)
	t.ServeObject(v.ID, v)
	for _, collectionURL := range []string{v.Likes, v.Dislikes} {
		t.ServeObject(collectionURL, t.Collection(collectionURL, 0, false))
	}
	return v
}

// Key implements httpsig.KeySource.
func (t *Tube) Key(ctx context.Context, name string, _ bool) (owner string, key *rsa.PublicKey, err error) {
	a, err := t.actor(ctx, name)
	if err != nil {
		return "", nil, fmt.Errorf("%w: %w", httpsig.ErrKey, err)
	}
	key, err = httpsig.ParsePublicKey(a.PublicKey.PEM)
	return a.ID, key, err
}

// serveInbox handles an inbox request.
func (t *Tube) serveInbox(w http.ResponseWriter, r *http.Request) {
	h, err := t.verify(r)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.faults = append(t.faults, err.Error())
		w.WriteHeader(http.StatusForbidden)
		return
	}
	// Each goroutine waits for the one before it, so activities are processed in order of arrival.
	previous, done := t.processed, make(chan struct{})
	t.processed = done
	go func() {
		defer close(done)
		<-previous
		t.process(h)
	}()
	w.WriteHeader(http.StatusNoContent)
}

// process processes an activity like PeerTube's job queue.
func (t *Tube) process(h ReceivedActivity) {
	var err error
	h.Video, err = t.checkActivity(t.tb.Context(), h.Activity, h.Inbox)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.faults = append(t.faults, err.Error())
		return
	}
	if actor, ok := h.Activity.Object.Object.(*activitypub.Actor); ok && h.Activity.Type == activitypub.TypeUpdate {
		t.actors[actor.ID] = actor // the only way to change a known key
	}
	t.received = append(t.received, h)
}

// signedHeaders lists the headers that PeerTube signs and requires to be signed.
var signedHeaders = []string{"(request-target)", "host", "date", "digest"}

// verify verifies an inbox request's signatures as PeerTube does, and decodes its activity.
func (t *Tube) verify(r *http.Request) (h ReceivedActivity, _ error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return h, err
	}
	v := httpsig.Verifier{Keys: t, Now: time.Now, Host: t.Host()}
	signer, err := v.Verify(r.Context(), r, body)
	if err != nil {
		return h, fmt.Errorf("invalid signature on a request to %s: %w", r.URL.Path, err)
	}
	mismatch := fmt.Errorf("the signature's algorithm or headers differ from PeerTube's: %s", r.Header.Get("Signature"))
	s, err := httpsig.ParseHeader(r.Header.Get("Signature"))
	if err != nil {
		return h, mismatch
	}
	if s.Algorithm != "rsa-sha256" || !slices.Equal(s.Names, signedHeaders) {
		return h, mismatch
	}
	a, err := activitypub.DecodeActivity(body)
	if err != nil {
		return h, err
	}
	if err := t.rules.Activity(a); err != nil {
		return h, fmt.Errorf("%w: %s", err, body)
	}
	if a.Actor != signer.Owner {
		return h, fmt.Errorf("%s of %s is signed by %s", a.Type, a.Actor, signer.Owner)
	}
	// PeerTube's followers verify a forwarded activity by the JSON-LD signature in its body, because
	// the original HTTP signature does not reach them.
	if isForwarded(a) {
		_, key, err := t.Key(r.Context(), signer.Owner, false)
		var doc *ldsig.Document
		if err == nil {
			doc, err = ldsig.Read(body)
		}
		if err == nil {
			err = doc.Verify(key, 0)
		}
		if err != nil {
			return h, fmt.Errorf("followers would reject this %s if it were forwarded: %w: %s", a.Type, err, body)
		}
	}
	return ReceivedActivity{Activity: a, Inbox: r.URL.Path, At: time.Now()}, nil
}

// isForwarded reports whether PeerTube forwards the activity to its followers unchanged. PeerTube
// does that when a CacheFile is created or undone.
func isForwarded(a *activitypub.Activity) bool {
	if undone, ok := a.Object.Object.(*activitypub.Activity); ok {
		a = undone
	}
	return a.Object.Type() == activitypub.TypeCacheFile
}

// checkActivity applies PeerTube's checks to an activity and returns the video that it concerns, if
// any.
func (t *Tube) checkActivity(ctx context.Context, a *activitypub.Activity, inbox string) (*activitypub.Video, error) {
	switch a.Type {
	case activitypub.TypeAccept, activitypub.TypeReject:
		if inbox == "/inbox" { // the shared inbox
			return nil, fmt.Errorf("PeerTube wants an %s in the follower's own inbox", a.Type)
		}
	case activitypub.TypeAnnounce:
		sender, err := t.actor(ctx, a.Actor)
		if err != nil {
			return nil, fmt.Errorf("only an instance and a channel may share: %s, %w", a.Actor, err)
		}
		if sender.Type != activitypub.TypeApplication && sender.Type != activitypub.TypeGroup {
			return nil, fmt.Errorf("only an instance and a channel may share: %s", a.Actor)
		}
		o, err := t.get(ctx, a.Object.ID())
		if err != nil {
			return nil, fmt.Errorf("fetch the announced object: %w", err)
		}
		v, ok := o.(*activitypub.Video)
		if !ok {
			return nil, fmt.Errorf("a %s is announced", o.ObjectType())
		}
		return v, t.checkVideo(ctx, v)
	case activitypub.TypeCreate, activitypub.TypeUpdate:
		if v, ok := a.Object.Object.(*activitypub.Video); ok {
			return v, t.checkVideo(ctx, v)
		}
	case activitypub.TypeDelete:
		t.mu.Lock()
		defer t.mu.Unlock()
		if owner, known := t.owners[a.Object.ID()]; known && owner != a.Actor {
			return nil, fmt.Errorf("%s deletes an object owned by %s", a.Actor, owner)
		}
	}
	return nil, nil
}

// checkVideo validates a video and everything that PeerTube fetches with it.
func (t *Tube) checkVideo(ctx context.Context, v *activitypub.Video) error {
	if err := t.rules.Video(v, v.ID); err != nil {
		return err
	}
	owner := ""
	for _, ref := range v.AttributedTo {
		channel, err := t.actor(ctx, ref.ID)
		if err != nil {
			return err
		}
		if channel.Type != activitypub.TypeGroup {
			continue
		}
		for _, ref := range channel.AttributedTo {
			if account, err := t.actor(ctx, ref.ID); err == nil && account.Type == activitypub.TypePerson {
				owner = account.ID
			}
		}
	}
	if owner == "" {
		return fmt.Errorf("%s: PeerTube finds no channel of an account", v.ID)
	}
	for _, ref := range []string{v.Likes, v.Dislikes} {
		c, err := t.collection(ctx, ref)
		if err != nil {
			return fmt.Errorf("%s has no totalItems: %w", ref, err)
		}
		if c.TotalItems == nil {
			return fmt.Errorf("%s has no totalItems", ref)
		}
	}
	for _, p := range v.Icon {
		got, err := t.client.Do(ctx, fetch.Request{URL: p.URL, Timeout: requestTimeout})
		if err != nil {
			return fmt.Errorf("%s is not a JPEG: %w", p.URL, err)
		}
		if p.MediaType != activitypub.MediaJPEG || !bytes.HasPrefix(got.Body, []byte(jpegMagic)) {
			return fmt.Errorf("%s is not a JPEG", p.URL)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.owners[v.ID] = owner
	return nil
}

// actor fetches and validates an actor. The result is cached, because PeerTube keeps actors for two
// days.
func (t *Tube) actor(ctx context.Context, id string) (*activitypub.Actor, error) {
	t.mu.Lock()
	known := t.actors[id]
	t.mu.Unlock()
	if known != nil {
		return known, nil
	}
	o, err := t.get(ctx, id)
	if err != nil {
		return nil, err
	}
	a, ok := o.(*activitypub.Actor)
	if !ok {
		return nil, fmt.Errorf("%s is a %s", id, o.ObjectType())
	}
	if err := t.rules.Actor(a, id); err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.actors[id] = a
	return a, nil
}

func (t *Tube) collection(ctx context.Context, id string) (*activitypub.Collection, error) {
	o, err := t.get(ctx, id)
	if err != nil {
		return nil, err
	}
	c, ok := o.(*activitypub.Collection)
	if !ok {
		return nil, fmt.Errorf("%s is a %s", id, o.ObjectType())
	}
	return c, nil
}

// get fetches an object like PeerTube: with a signature, and accepting only ActivityPub types.
func (t *Tube) get(ctx context.Context, id string) (activitypub.Object, error) {
	sign := func(r *http.Request) error {
		return httpsig.Sign(r, nil, t.Instance.Instance.ID, actorstest.Key(), time.Now())
	}
	got, err := t.client.Do(ctx, fetch.Request{URL: id, Accept: activitypub.Accept, Timeout: requestTimeout, Sign: sign})
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", id, err)
	}
	if kind := got.Header.Get("Content-Type"); kind != activitypub.MediaActivity {
		return nil, fmt.Errorf("%s is served as %s", id, kind)
	}
	o, err := activitypub.Decode(got.Body)
	if err == nil && o.ObjectID() != id {
		err = errors.New("the document has a different ID")
	}
	return o, err
}
