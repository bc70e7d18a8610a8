// Package tube owns the model of a PeerTube that follows the node under test, for tests: an instance of actorstest that does with what
// it is told what PeerTube 6.3 does (its lib/activitypub and middlewares/activitypub.ts). It proves who has said something, fetches what is
// announced with all that hangs on it, and notes what PeerTube would not have taken.
//
// Beside those of net/http/httptest it starts a goroutine for each activity: like PeerTube it answers when the signature is proven, and works
// off one after the other. All have ended with the test. It never forgives: what it notes as wrong is a fault of the node.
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
)

// picture is where films have theirs, and jpeg how one begins.
const picture, jpeg = "/film.jpg", "\xff\xd8\xff"

// patience is longer than PeerTube's: the machine may have other things to do.
const patience = 30 * time.Second

// Heard is an activity that came, whose signature is proven.
type Heard struct {
	*activitypub.Activity
	Inbox string // path
	At    time.Time
	Video *activitypub.Video // that it tells of, as it was given out at that moment; nil for none
}

// Copy is the copy of a video that an activity offers or takes back, nil if it is about something else.
func (h Heard) Copy(video string) *activitypub.CacheFile {
	object := h.Object.Object
	if undone, ok := object.(*activitypub.Activity); ok {
		object = undone.Object.Object
	}
	if file, ok := object.(*activitypub.CacheFile); ok && file.Object == video {
		return file
	}
	return nil
}

// Tube is a PeerTube of somebody else. Safe for concurrent use.
type Tube struct {
	*actorstest.Instance
	tb     testing.TB
	client *fetch.Client // as PeerTube asks
	web    *http.Client  // as anybody does
	rules  activitypub.Rules

	mu     sync.Mutex
	heard  []Heard
	faults []string
	owners map[string]string             // of videos that it knows: the accounts
	actors map[string]*activitypub.Actor // that it knows, by id
	last   chan struct{}                 // closed when all that came has been worked off
}

// New starts one that trusts the certificates in a PEM file.
func New(tb testing.TB, roots string) *Tube {
	tb.Helper()
	text, err := os.ReadFile(roots)
	if err != nil {
		tb.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(text)
	t := &Tube{
		Instance: actorstest.New(tb), tb: tb, rules: activitypub.Rules{Local: true}, owners: map[string]string{}, actors: map[string]*activitypub.Actor{}, last: make(chan struct{}),
		client: fetch.New(fetch.Options{UserAgent: "PeerTube/6.3.3 (a model)", Roots: pool, Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}),
	}
	close(t.last)
	tb.Cleanup(t.client.Close)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, MaxIdleConnsPerHost: 64}
	tb.Cleanup(transport.CloseIdleConnections)
	t.web = &http.Client{Transport: transport}
	tb.Cleanup(t.rest)
	t.Handle("/inbox", t.take)
	t.Handle(picture, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, jpeg) })
	for _, a := range []*activitypub.Actor{t.Instance.Instance, t.Account, t.Channel} {
		t.Handle(strings.TrimPrefix(a.Inbox, t.URL), t.take)
	}
	return t
}

// Roots writes a PEM file with the certificate of all instances of this package, for a node's --federation.roots.
func Roots(tb testing.TB) string {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "roots.pem")
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: actorstest.New(tb).Certificate().Raw}), 0o600); err != nil {
		tb.Fatal(err)
	}
	return path
}

// Heard lists what came, of one type or, for "", of all, about an object or, for "", about any.
func (t *Tube) Heard(kind, object string) (all []Heard) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, h := range t.heard {
		if (kind == "" || h.Type == kind) && (object == "" || h.Object.ID() == object) {
			all = append(all, h)
		}
	}
	return all
}

// rest waits until all that came has been worked off.
func (t *Tube) rest() {
	t.mu.Lock()
	last := t.last
	t.mu.Unlock()
	<-last
}

// Faults are what PeerTube would not have taken, of all that came.
func (t *Tube) Faults() []string {
	t.rest()
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.faults)
}

// How a request is signed.
type How int

// The ways to sign a request: as it must be, by a key that is another's, and by a clock that goes too far wrong.
const (
	Proper How = iota
	Forged
	Late
	Early
)

// Signed makes a request to an inbox, as an actor of this instance; doc may be a text.
func (t *Tube) Signed(inbox, actor string, doc any, how How) *http.Request {
	t.tb.Helper()
	key, now := actorstest.Key(), time.Now()
	switch how {
	case Forged:
		key = actorstest.Other()
	case Late:
		now = now.Add(-httpsig.Skew - time.Minute)
	case Early:
		now = now.Add(httpsig.Skew + time.Minute)
	}
	return actorstest.Signed(t.tb, inbox, actor, doc, key, now)
}

// Beside starts another instance, which only speaks.
func Beside(t *Tube) *actorstest.Instance {
	t.tb.Helper()
	return actorstest.New(t.tb)
}

// Says sends an activity to an inbox, signed as an actor of this instance, and gives the status of the answer.
func (t *Tube) Says(inbox, actor string, doc any) int {
	t.tb.Helper()
	return t.Sends(t.Signed(inbox, actor, doc, Proper))
}

// Sends makes a request as it is, and gives the status of the answer; 0 for none.
func (t *Tube) Sends(r *http.Request) int {
	res, err := t.web.Do(r)
	if err != nil {
		return 0
	}
	_, _ = io.Copy(io.Discard, res.Body)
	_ = res.Body.Close()
	return res.StatusCode
}

// Film gives out a public video of the channel.
func (t *Tube) Film(name string) *activitypub.Video {
	return t.film(name, func(*activitypub.VideoFacts) {})
}

// Live gives out a permanent live of the channel as it is now: on the air with a playlist at a path, else with "".
func (t *Tube) Live(id, name, playlist string) *activitypub.Video {
	return t.film(name, func(f *activitypub.VideoFacts) {
		f.UUID, f.Seconds, f.HLS, f.Live = id, 0, nil, &activitypub.LiveFacts{Phase: activitypub.Waiting, Permanent: true}
		if playlist != "" {
			f.HLS, f.Live.Phase = &activitypub.HLSFacts{Playlist: t.URL + playlist}, activitypub.Running
		}
	})
}

func (t *Tube) film(name string, change func(*activitypub.VideoFacts)) *activitypub.Video {
	t.tb.Helper()
	now := time.Now()
	facts := activitypub.VideoFacts{
		UUID: uuid.NewString(), Account: t.Account.PreferredUsername, Channel: t.Channel.PreferredUsername, Name: name, Comments: activitypub.CommentsOn,
		Published: now, Updated: now, Seconds: 60, Pictures: []activitypub.Image{{URL: t.URL + picture, Width: 850, Height: 480}},
		HLS: &activitypub.HLSFacts{Playlist: t.URL + "/film.m3u8"},
	}
	change(&facts)
	v, err := t.Video(facts)
	if err != nil {
		t.tb.Fatal(err)
	}
	t.Give(v.ID, v)
	for _, at := range []string{v.Likes, v.Dislikes} {
		t.Give(at, t.Collection(at, 0, false))
	}
	return v
}

// Key is httpsig.KeySource's.
func (t *Tube) Key(ctx context.Context, name string, _ bool) (owner string, key *rsa.PublicKey, err error) {
	a, err := t.actor(ctx, name)
	if err != nil {
		return "", nil, fmt.Errorf("%w: %w", httpsig.ErrKey, err)
	}
	key, err = httpsig.ParsePublicKey(a.PublicKey.PEM)
	return a.ID, key, err
}

// take is what an inbox does.
func (t *Tube) take(w http.ResponseWriter, r *http.Request) {
	h, err := t.hear(r)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.faults = append(t.faults, err.Error())
		w.WriteHeader(http.StatusForbidden)
		return
	}
	before, done := t.last, make(chan struct{})
	t.last = done
	go func() {
		defer close(done)
		<-before
		t.work(h)
	}()
	w.WriteHeader(http.StatusNoContent)
}

// work does what PeerTube's queue does.
func (t *Tube) work(h Heard) {
	var err error
	h.Video, err = t.does(t.tb.Context(), h.Activity, h.Inbox)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.faults = append(t.faults, err.Error())
		return
	}
	t.heard = append(t.heard, h)
}

// signed is what PeerTube signs and wants signed.
var signed = []string{"(request-target)", "host", "date", "digest"}

func (t *Tube) hear(r *http.Request) (h Heard, _ error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return h, err
	}
	v := httpsig.Verifier{Keys: t, Now: time.Now, Host: t.Host()}
	signer, err := v.Verify(r.Context(), r, body)
	if err != nil {
		return h, fmt.Errorf("what came to %s is not signed as it must be: %w", r.URL.Path, err)
	}
	if s, err := httpsig.ParseHeader(r.Header.Get("Signature")); err != nil || s.Algorithm != "rsa-sha256" || !slices.Equal(s.Names, signed) {
		return h, fmt.Errorf("PeerTube signs otherwise: %s", r.Header.Get("Signature"))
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
	if passedOn(a) {
		_, key, err := t.Key(r.Context(), signer.Owner, false)
		var doc *ldsig.Document
		if err == nil {
			doc, err = ldsig.Read(body)
		}
		if err == nil {
			err = doc.Verify(key, 0)
		}
		if err != nil {
			return h, fmt.Errorf("others would not take this %s from here: %w: %s", a.Type, err, body)
		}
	}
	return Heard{Activity: a, Inbox: r.URL.Path, At: time.Now()}, nil
}

// passedOn says whether PeerTube passes an activity on to its followers, as it came: that somebody has a copy of a video, or no more.
func passedOn(a *activitypub.Activity) bool {
	if undone, ok := a.Object.Object.(*activitypub.Activity); ok {
		a = undone
	}
	return a.Object.Type() == activitypub.TypeCacheFile
}

// does what PeerTube does with an activity.
func (t *Tube) does(ctx context.Context, a *activitypub.Activity, inbox string) (*activitypub.Video, error) {
	switch a.Type {
	case activitypub.TypeAccept, activitypub.TypeReject:
		if inbox == "/inbox" {
			return nil, fmt.Errorf("PeerTube wants an %s in the follower's own inbox", a.Type)
		}
	case activitypub.TypeAnnounce:
		by, err := t.actor(ctx, a.Actor)
		if err != nil || by.Type != activitypub.TypeApplication && by.Type != activitypub.TypeGroup {
			return nil, fmt.Errorf("only an instance and a channel may share: %s, %w", a.Actor, err)
		}
		o, err := t.get(ctx, a.Object.ID())
		if err != nil {
			return nil, fmt.Errorf("what is announced must be there: %w", err)
		}
		v, ok := o.(*activitypub.Video)
		if !ok {
			return nil, fmt.Errorf("a %s is announced", o.ObjectType())
		}
		return v, t.video(ctx, v)
	case activitypub.TypeCreate, activitypub.TypeUpdate:
		if v, ok := a.Object.Object.(*activitypub.Video); ok {
			return v, t.video(ctx, v)
		}
	case activitypub.TypeDelete:
		t.mu.Lock()
		defer t.mu.Unlock()
		if owner, known := t.owners[a.Object.ID()]; known && owner != a.Actor {
			return nil, fmt.Errorf("%s deletes what %s owns", a.Actor, owner)
		}
	}
	return nil, nil
}

// video takes a video with all that PeerTube fetches of it.
func (t *Tube) video(ctx context.Context, v *activitypub.Video) error {
	if err := t.rules.Video(v, v.ID); err != nil {
		return err
	}
	owner := ""
	for _, at := range v.AttributedTo {
		channel, err := t.actor(ctx, at.ID)
		if err != nil {
			return err
		}
		if channel.Type != activitypub.TypeGroup {
			continue
		}
		for _, at := range channel.AttributedTo {
			if by, err := t.actor(ctx, at.ID); err == nil && by.Type == activitypub.TypePerson {
				owner = by.ID
			}
		}
	}
	if owner == "" {
		return fmt.Errorf("%s: PeerTube finds no channel of an account", v.ID)
	}
	for _, at := range []string{v.Likes, v.Dislikes} {
		if c, err := t.collection(ctx, at); err != nil || c.TotalItems == nil {
			return fmt.Errorf("%s has no totalItems: %w", at, err)
		}
	}
	for _, p := range v.Icon {
		got, err := t.client.Do(ctx, fetch.Request{URL: p.URL, Timeout: patience})
		if err != nil || p.MediaType != activitypub.MediaJPEG || !bytes.HasPrefix(got.Body, []byte(jpeg)) {
			return fmt.Errorf("%s is no JPEG: %w", p.URL, err)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.owners[v.ID] = owner
	return nil
}

// actor gets an actor that PeerTube takes. It is asked for once, since PeerTube remembers it for two days.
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

// get asks for an object as PeerTube does: signed, and for its types alone.
func (t *Tube) get(ctx context.Context, id string) (activitypub.Object, error) {
	got, err := t.client.Do(ctx, fetch.Request{URL: id, Accept: activitypub.Accept, Timeout: patience, Sign: func(r *http.Request) error {
		return httpsig.Sign(r, nil, t.Instance.Instance.ID, actorstest.Key(), time.Now())
	}})
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", id, err)
	}
	if kind := got.Header.Get("Content-Type"); kind != activitypub.MediaActivity {
		return nil, fmt.Errorf("%s is given out as %s", id, kind)
	}
	o, err := activitypub.Decode(got.Body)
	if err == nil && o.ObjectID() != id {
		err = errors.New("it has another id")
	}
	return o, err
}
