// Package tube simulates a PeerTube 6.3 instance for tests. The instance follows the node under
// test over ActivityPub. It verifies signatures, and fetches announced objects together with the
// objects that they reference. Anything that PeerTube would reject is recorded as a fault of the
// node. See PeerTube's lib/activitypub and middlewares/activitypub.ts.
//
// Like PeerTube, it responds once the signature is verified and then processes activities one at a
// time. Each activity is processed on its own goroutine, which finishes before the test ends.
package tube

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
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
	const total, hasPages = 0, false
	for _, collectionURL := range []string{v.Likes, v.Dislikes} {
		t.ServeObject(collectionURL, t.Collection(collectionURL, total, hasPages))
	}
	return v
}
