package flows

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/internal/testkit/assert"
)

func list(t testing.TB, of func(context.Context, follows.Filter) ([]follows.Follow, int, error)) string {
	t.Helper()
	all, _, err := of(t.Context(), follows.Filter{Old: true})
	if err != nil {
		t.Error(err)
	}
	var out []string
	for _, f := range all {
		out = append(out, fmt.Sprintf("%s follows %s: %d", f.Remote.Name, f.Local, f.State))
	}
	return strings.Join(out, ", ")
}

// TestFollowHost covers following an instance, from the request to the clean-up.
func TestFollowHost(t *testing.T) {
	s := start(t)
	got, err := s.FollowHost(t.Context(), " https://"+strings.ToUpper(s.remote.Host())+"/about ")
	assert.NoError(t, err)
	checkEqual(t, "asked", s.recorded(), "sent to far/accounts/peertube/inbox: us/accounts/peertube Follow far/accounts/peertube")
	follow := s.remote.Follow("", "", "")
	*follow = activitypub.Activity{
		Type: activitypub.TypeFollow, ID: activitypub.FollowID(localURL+"/accounts/peertube", got.Activity), Actor: localURL + "/accounts/peertube",
		Object: activitypub.URL(s.remote.Instance.ID),
	}
	checkEqual(t, "accepted", s.receive(t, s.remote.Accept(follow, "1")), "crawl far/accounts/peertube/outbox")
	checkEqual(t, "so", list(t, s.follows.Following), "peertube follows peertube: 1")
	bare := s.remote.Accept(follow, "1")
	bare.Object = activitypub.URL(follow.ID)
	checkEqual(t, "accepted by ID", s.receive(t, bare), "crawl far/accounts/peertube/outbox")
	checkEqual(t, "rejected", s.receive(t, s.remote.Reject(follow, "1")), "forget the videos of far")
	if err := s.Unfollow(t.Context(), got.ID); err != nil {
		t.Error(err)
	}
	checkEqual(t, "ended", s.recorded(), "sent to far/accounts/peertube/inbox: us/accounts/peertube Undo us/accounts/peertube/follows/"+got.Activity+
		"; forget the videos of far")
	checkEqual(t, "unsolicited response", s.receive(t, s.remote.Accept(follow, "1"))+s.receive(t, s.remote.Reject(follow, "1")), "")
	if err := s.Unfollow(t.Context(), got.ID); !errors.Is(err, follows.ErrNotFound) {
		t.Error(err)
	}
}

// TestFollowActor follows a single channel, for an admin and for subscribers.
func TestFollowActor(t *testing.T) {
	s := start(t)
	channel := s.remote.Channel
	got, err := s.FollowActor(t.Context(), " @"+channel.PreferredUsername+"@"+s.remote.Host())
	if err != nil || got.Quiet {
		t.Fatal(got, err)
	}
	const followSent = "sent to far/video-channels/%[1]s/inbox: us/accounts/peertube Follow far/video-channels/%[1]s"
	checkEqual(t, "asked", s.recorded(), fmt.Sprintf(followSent, channel.PreferredUsername))
	if err := s.FollowQuietly(t.Context(), channel.ID); err != nil {
		t.Error(err)
	}
	checkEqual(t, "requested again", s.recorded(), fmt.Sprintf(followSent, channel.PreferredUsername))
	if err := s.Unfollow(t.Context(), got.ID); err != nil {
		t.Error(err)
	}
	if events := s.recorded(); !strings.HasSuffix(events, "; forget the videos by "+strings.Replace(channel.ID, s.remote.URL, "far", 1)) {
		t.Error(events)
	}
	for handle, want := range map[string]string{"": "is not a valid handle", "venue": "is not a valid handle", "venue@shoal.example": "is this instance", "nobody@" + s.remote.Host(): "no account or channel named nobody"} {
		if _, err := s.FollowActor(t.Context(), handle); !errors.Is(err, ErrHost) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", handle, err)
		}
	}
}

// TestFollowHostErrors checks that errors say why a host cannot be followed and what to do.
func TestFollowHostErrors(t *testing.T) {
	s := start(t)
	for host, want := range map[string]string{
		"": "Enter the hostname", "shoal.example": "is this instance", "HTTPS://Shoal.example/": "is this instance", "a b": "is not a valid hostname",
		"bücher.example": "xn--", "user@host.org": "is not a valid hostname",
	} {
		if _, err := s.FollowHost(t.Context(), host); !errors.Is(err, ErrHost) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", host, err)
		}
	}
	s.remote.Status("/.well-known/nodeinfo", http.StatusBadGateway)
	if _, err := s.FollowHost(t.Context(), s.remote.Host()); !errors.Is(err, ErrHost) || !strings.Contains(err.Error(), "did not respond") {
		t.Error(err)
	}
	s.remote.Status("/.well-known/nodeinfo", http.StatusNotFound)
	s.remote.Status("/.well-known/webfinger", http.StatusNotFound)
	if _, err := s.FollowHost(t.Context(), s.remote.Host()); !errors.Is(err, ErrHost) || !strings.Contains(err.Error(), "is not a compatible instance") {
		t.Error(err)
	}
	s.o.Rules.Local = false
	s.o.Actors = nil // These hosts must be rejected without a request.
	for _, host := range []string{
		"127.0.0.1", "10.0.0.1:9000", "[::1]", "::1", "[2001:db8::1]:443", "8.8.8.8", "localhost", "node", "node.local", "tube.lan", "2130706433", "0x7f.1",
		"router.home.arpa", "127.1",
	} {
		if _, err := s.FollowHost(t.Context(), host); !errors.Is(err, ErrHost) || !strings.Contains(err.Error(), "instance") {
			t.Errorf("%q: %v", host, err)
		}
	}
	checkEqual(t, "notifications", s.recorded(), "")
}

// FuzzHost checks that any accepted input yields a plain host that cannot alter the rest of a URL.
func FuzzHost(f *testing.F) {
	at, _ := activitypub.NewAddresses(localURL)
	flows := New(Options{At: at})
	for _, s := range []string{"peertube.example.org", "https://a.org/x", "a.org:444", "[::1]", "a.org/..", "a.org#", "a.org:", "http://a@b.org"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		host, err := flows.parseHost(text)
		if err != nil {
			return
		}
		if u, err := url.Parse("https://" + host + "/.well-known/nodeinfo"); err != nil || u.Host != host || u.Path != "/.well-known/nodeinfo" {
			t.Errorf("%q gives %q: %v", text, host, err)
		}
	})
}
