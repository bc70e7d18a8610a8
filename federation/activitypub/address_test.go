package activitypub

import (
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestNewAddresses(t *testing.T) {
	for base, want := range map[string]string{
		"https://shoal.example": "https://shoal.example", "https://Shoal.example/": "https://shoal.example",
		"http://127.0.0.1:9003": "http://127.0.0.1:9003", "shoal.example": "", "https://": "", "https://shoal.example/x": "",
		"https://u@shoal.example": "", "https://shoal.example?x": "", "https://shoal.example#x": "", "ftp://shoal.example": "", "": "",
	} {
		a, err := NewAddresses(base)
		if a.Base() != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v; want %q", base, a.Base(), err, want)
		}
	}
}

// TestPlace checks that generated URLs parse back to the same place.
func TestPlace(t *testing.T) {
	a, err := NewAddresses("https://shoal.example:8443")
	assert.NoError(t, err)
	for url, want := range map[string]Place{
		a.Instance():                          {AccountPlace, InstanceName, nil},
		a.Account("alice"):                    {AccountPlace, "alice", nil},
		Inbox(a.Account("alice")):             {AccountPlace, "alice", []string{"inbox"}},
		FollowID(a.Instance(), "4"):           {AccountPlace, InstanceName, []string{"follows", "4"}},
		UndoID(FollowID(a.Instance(), "4")):   {AccountPlace, InstanceName, []string{"follows", "4", "undo"}},
		ViewID(a.Instance(), "7", uuid1):      {AccountPlace, InstanceName, []string{"views", "videos", "7", uuid1}},
		a.Channel("the_venue.1"):              {ChannelPlace, "the_venue.1", nil},
		Outbox(a.Channel("v")):                {ChannelPlace, "v", []string{"outbox"}},
		a.SharedInbox():                       {SharedInboxPlace, "", nil},
		a.Video(uuid1):                        {VideoPlace, uuid1, nil},
		a.Announce(uuid1, "3"):                {VideoPlace, uuid1, []string{"announces", "3"}},
		a.Comment(uuid1, "7"):                 {VideoPlace, uuid1, []string{"comments", "7"}},
		CreateID(a.Comment(uuid1, "7")):       {VideoPlace, uuid1, []string{"comments", "7", "activity"}},
		a.Post(uuid1, "1"):                    {VideoPlace, uuid1, []string{"posts", "1"}},
		UpdateID(a.Video(uuid1), At(noon)):    {VideoPlace, uuid1, []string{"updates", "2026-11-25T12:00:00.000Z"}},
		DeleteID(a.Video(uuid1)):              {VideoPlace, uuid1, []string{"delete"}},
		Likes(a.Video(uuid1)):                 {VideoPlace, uuid1, []string{"likes"}},
		Chapters(a.Video(uuid1)):              {VideoPlace, uuid1, []string{"chapters"}},
		a.Playlist(uuid2):                     {PlaylistPlace, uuid2, nil},
		a.PlaylistElement(uuid2, "1"):         {PlaylistPlace, uuid2, []string{"videos", "1"}},
		a.Redundancy(uuid2):                   {RedundancyPlace, uuid2, nil},
		UndoID(CreateID(a.Redundancy(uuid2))): {RedundancyPlace, uuid2, []string{"activity", "undo"}},
		a.Viewer(uuid2):                       {ViewerPlace, uuid2, nil},
		a.AcceptID("1"):                       {AcceptPlace, "1", nil},
		a.RejectID("1"):                       {RejectPlace, "1", nil},
		a.ReportID("1"):                       {ReportPlace, "1", nil},
	} {
		got, ok := a.Place(url)
		if !ok || got.Kind != want.Kind || got.Name != want.Name || strings.Join(got.Below, "/") != strings.Join(want.Below, "/") {
			t.Errorf("%s is %+v, %v; want %+v", url, got, ok, want)
		}
		if !a.Owns(url) || HostOf(url) != a.Host() {
			t.Errorf("%s is not local", url)
		}
	}
	if p, _ := a.Place(a.Comment(uuid1, "7")); p.At(0) != "comments" || p.At(1) != "7" || p.At(2) != "" {
		t.Errorf("path below a comment = %q", p.Below)
	}
	for _, url := range unknownURLs {
		if p, ok := a.Place(url); ok {
			t.Errorf("%q is %+v", url, p)
		}
	}
}

// unknownURLs do not identify a local resource.
var unknownURLs = []string{
	"", "https://shoal.example:8443", "https://shoal.example:8443/", "https://shoal.example/accounts/alice",
	"https://shoal.example:84430/accounts/alice", "https://shoal.example:8443@evil.example/accounts/alice",
	"http://shoal.example:8443/accounts/alice", "https://shoal.example:8443/accounts/", "https://shoal.example:8443/accounts",
	"https://shoal.example:8443/accounts/alice/", "https://shoal.example:8443/accounts/../inbox", "https://shoal.example:8443/accounts/a/./b",
	"https://shoal.example:8443/accounts/alice?x=1", "https://shoal.example:8443/accounts/alice#main-key",
	"https://shoal.example:8443/accounts/al%20ice", "https://shoal.example:8443/accounts//alice", "https://shoal.example:8443/users/alice",
	"https://shoal.example:8443/inbox/x", "https://shoal.example:8443/videos/watch/1/2/3/4/5/6/7/8",
	"https://shoal.example:8443/accounts/" + strings.Repeat("x", maxURL),
}

func FuzzPlace(f *testing.F) {
	a, err := NewAddresses("https://shoal.example:8443")
	assert.NoError(f, err)
	for _, s := range append(unknownURLs, a.Instance(), a.Comment(uuid1, "7"), a.AcceptID("3")) {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		p, ok := a.Place(s)
		if !ok {
			return
		}
		if !a.Owns(s) || HostOf(s) != a.Host() || strings.ContainsAny(s, "?#%") || p.Kind == 0 || (p.Name == "") != (p.Kind == SharedInboxPlace) {
			t.Fatalf("%q is %+v", s, p)
		}
	})
}

func TestSameHost(t *testing.T) {
	for _, tc := range []struct {
		a, b string
		same bool
	}{
		{"https://a.example/1", "https://A.example/2", true},
		{"https://a.example/1", "http://a.example/2", true},
		{"https://a.example/1", "https://a.example:444/2", false},
		{"https://a.example/1", "https://b.example/1", false},
		{"https://a.example/1", "https://a.example@b.example/1", false},
		{"", "", false},
		{"urn:x", "urn:x", false},
	} {
		if SameHost(tc.a, tc.b) != tc.same {
			t.Errorf("%q and %q: %v", tc.a, tc.b, !tc.same)
		}
	}
}
