package tube

import (
	"bytes"
	"context"
	"crypto/rsa"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/actors/actorstest"
	"shoal/federation/httpsig"
	"shoal/federation/ldsig"
	"shoal/internal/network/fetch"
)

// This file receives activities, and checks them and the objects that they reference as PeerTube does.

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
	received, err := t.verify(r)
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
		t.process(received)
	}()
	w.WriteHeader(http.StatusNoContent)
}

// process processes an activity like PeerTube's job queue.
func (t *Tube) process(received ReceivedActivity) {
	var err error
	received.Video, err = t.checkActivity(t.tb.Context(), received.Activity, received.Inbox)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.faults = append(t.faults, err.Error())
		return
	}
	if actor, ok := received.Activity.Object.Object.(*activitypub.Actor); ok && received.Activity.Type == activitypub.TypeUpdate {
		t.actors[actor.ID] = actor // the only way to change a known key
	}
	t.received = append(t.received, received)
}

// signedHeaders lists the headers that PeerTube signs and requires to be signed.
var signedHeaders = []string{"(request-target)", "host", "date", "digest"}

// verify verifies an inbox request's signatures as PeerTube does, and decodes its activity.
func (t *Tube) verify(r *http.Request) (received ReceivedActivity, _ error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return received, err
	}
	v := httpsig.Verifier{Keys: t, Now: time.Now, Host: t.Host()}
	signer, err := v.Verify(r.Context(), r, body)
	if err != nil {
		return received, fmt.Errorf("invalid signature on a request to %s: %w", r.URL.Path, err)
	}
	mismatch := fmt.Errorf("the signature's algorithm or headers differ from PeerTube's: %s", r.Header.Get("Signature"))
	s, err := httpsig.ParseHeader(r.Header.Get("Signature"))
	if err != nil {
		return received, mismatch
	}
	if s.Algorithm != "rsa-sha256" || !slices.Equal(s.Names, signedHeaders) {
		return received, mismatch
	}
	a, err := activitypub.DecodeActivity(body)
	if err != nil {
		return received, err
	}
	if err := t.rules.Activity(a); err != nil {
		return received, fmt.Errorf("%w: %s", err, body)
	}
	if a.Actor != signer.Owner {
		return received, fmt.Errorf("%s of %s is signed by %s", a.Type, a.Actor, signer.Owner)
	}
	// PeerTube's followers verify a forwarded activity by the JSON-LD signature in its body, because
	// the original HTTP signature does not reach them.
	if isForwarded(a) {
		if err := t.verifyBodySignature(r.Context(), signer.Owner, body); err != nil {
			return received, fmt.Errorf("followers would reject this %s if it were forwarded: %w: %s", a.Type, err, body)
		}
	}
	return ReceivedActivity{Activity: a, Inbox: r.URL.Path, At: time.Now()}, nil
}

// verifyBodySignature verifies an actor's JSON-LD signature in a document.
func (t *Tube) verifyBodySignature(ctx context.Context, actor string, body []byte) error {
	const refresh = false
	_, key, err := t.Key(ctx, actor, refresh)
	if err != nil {
		return err
	}
	doc, err := ldsig.Read(body)
	if err != nil {
		return err
	}
	const defaultMinKeyBits = 0
	return doc.Verify(key, defaultMinKeyBits)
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
		return t.checkAnnounce(ctx, a)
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

// checkAnnounce checks who shares a video, and fetches and validates that video.
func (t *Tube) checkAnnounce(ctx context.Context, a *activitypub.Activity) (*activitypub.Video, error) {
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
}

// checkVideo validates a video and everything that PeerTube fetches with it.
func (t *Tube) checkVideo(ctx context.Context, v *activitypub.Video) error {
	if err := t.rules.Video(v, v.ID); err != nil {
		return err
	}
	owner, err := t.ownerOf(ctx, v)
	if err != nil {
		return err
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

// ownerOf returns the ID of the account that owns a video's channel. A channel is a Group, and an
// account a Person.
func (t *Tube) ownerOf(ctx context.Context, v *activitypub.Video) (string, error) {
	owner := ""
	for _, ref := range v.AttributedTo {
		channel, err := t.actor(ctx, ref.ID)
		if err != nil {
			return "", err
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
		return "", fmt.Errorf("%s: PeerTube finds no channel of an account", v.ID)
	}
	return owner, nil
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
