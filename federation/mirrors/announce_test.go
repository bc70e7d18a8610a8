package mirrors

import (
	"context"
	"crypto/rsa"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/ldsig"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// fakeOutbox records the activities that an Announcer posts.
type fakeOutbox struct {
	t           *testing.T
	posted      []string
	unreachable bool
}

// Post implements DeliveryQueue.
func (p *fakeOutbox) Post(_ context.Context, inbox, actor string, body []byte) error {
	if p.unreachable {
		return errors.New("too many wait")
	}
	a, err := activitypub.DecodeActivity(body)
	if err == nil {
		err = activitypub.Rules{}.Activity(a)
	}
	var doc *ldsig.Document
	if err == nil {
		doc, err = ldsig.Read(body)
	}
	if err == nil {
		err = doc.Verify(&signingKey().PublicKey, 0)
	}
	if err != nil {
		p.t.Errorf("%v: %s", err, body)
		return nil
	}
	file, ok := a.Object.Object.(*activitypub.CacheFile)
	if !ok {
		file = a.Object.Object.(*activitypub.Activity).Object.Object.(*activitypub.CacheFile)
	}
	if inbox != remoteURL+"/inbox" || actor != localURL+"/accounts/peertube" || !slices.Contains(a.To, remoteURL+"/accounts/boats/followers") || file.Object != remoteVideoURL || file.URL.Href != localURL+"/files/"+remoteVideoURL[len(remoteVideoURL)-36:] {
		p.t.Errorf("to %s: %s", inbox, body)
	}
	p.posted = append(p.posted, a.Type+" "+strings.TrimPrefix(file.ID, localURL+"/redundancy/streaming-playlists/hls/"+remoteVideoURL[len(remoteVideoURL)-36:]))
	return nil
}

// Leads implements Leader.
func (p *fakeOutbox) Leads() bool { return true }

// TestMirrorAnnouncements follows a mirrored remote stream from one broadcast to the next.
func TestMirrorAnnouncements(t *testing.T) {
	t.Parallel()
	s := start(t)
	outbox := &fakeOutbox{t: t}
	at, _ := activitypub.NewAddresses(localURL)
	h := NewAnnouncer(AnnouncerOptions{
		At: at, Mirrors: s.Mirrors, Leader: outbox, Letters: outbox, Key: func(context.Context) (*rsa.PrivateKey, error) { return signingKey(), nil },
		Folder: func(uuid string) string { return localURL + "/files/" + uuid }, Sane: func() bool { return true }, Log: s.o.Log,
	})
	// expectSent runs the Announcer until it is idle and checks what it posted.
	expectSent := func(what, kind string, since ...time.Time) {
		t.Helper()
		for changed := true; changed; {
			var err error
			if changed, err = h.reconcile(t.Context()); err != nil != outbox.unreachable {
				t.Errorf("%s: %v", what, err)
			} else if err != nil {
				break
			}
		}
		var want []string
		for _, at := range since {
			for i := range offersPerStream {
				want = append(want, fmt.Sprintf("%s /%d/%d", kind, at.UnixMilli(), i+1))
			}
		}
		if !slices.Equal(outbox.posted, want) {
			t.Errorf("%s: %q; want %q", what, outbox.posted, want)
		}
		outbox.posted = nil
	}
	expectMirrored := func(what string, want bool) {
		t.Helper()
		if c, ok := s.LocalMirror(remoteVideoURL[len(remoteVideoURL)-36:]); ok != want || ok && (c.Playlist != remoteURL+"/hls/1/master.m3u8" || !c.Live) {
			t.Errorf("%s: mirrored = %v, %+v", what, ok, c)
		}
	}

	if err := s.SetMirroring(t.Context(), "far.example", true); !errors.Is(err, ErrStranger) {
		t.Errorf("mirroring an unfollowed instance: %v", err)
	}
	network := follows.New(s.state, s.state)
	follow, err := network.Follow(t.Context(), follows.Actor{URL: remoteURL + "/accounts/peertube", Type: "Application", Name: "peertube", Inbox: remoteURL + "/accounts/peertube/inbox", SharedInbox: remoteURL + "/inbox"}, "peertube")
	assert.NoError(s.t, err)
	assert.NoError(s.t, network.Answered(t.Context(), follow.Remote.URL, "peertube", follows.Accepted))
	expectSent("mirroring off", "")
	first := s.state.Now()
	outbox.unreachable = true
	assert.NoError(s.t, s.SetMirroring(t.Context(), "FAR.example", true))
	expectSent("outbox full", "")
	expectMirrored("before the announcement", true)
	outbox.unreachable = false
	expectSent("mirroring on", "Create", first)
	s.state.Advance(renewInterval)
	expectSent("a day later", "Update", first)
	s.saveRemoteStream(catalog.LiveEnded)
	expectSent("the broadcast is over", "Undo", first)
	expectMirrored("after the broadcast", false)
	s.saveRemoteStream(catalog.Published)
	second := s.state.Now()
	expectSent("next broadcast", "Create", second)
	expectMirrored("next broadcast", true)
	assert.NoError(s.t, s.SetMirroring(t.Context(), "far.example", false))
	expectSent("mirroring disabled", "Undo", second)
	expectMirrored("mirroring disabled", false)
	assert.NoError(s.t, s.SetMirroring(t.Context(), "far.example", true))
	expectSent("again", "Create", second)
	_, err = network.Unfollow(t.Context(), follow.ID)
	assert.NoError(s.t, err)
	expectSent("unfollowed", "Undo", second)
	if hosts, err := s.Helped(t.Context()); err != nil || len(hosts) > 0 {
		t.Errorf("mirrored hosts: %v, %v", hosts, err)
	}
}
