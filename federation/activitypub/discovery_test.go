package activitypub

import (
	"encoding/xml"
	"errors"
	"reflect"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestParseHandle(t *testing.T) {
	for s, want := range map[string][2]string{
		"acct:alice@shoal.example": {"alice", "shoal.example"}, "@alice@Shoal.example": {"alice", "shoal.example"},
		"alice@127.0.0.1:9001": {"alice", "127.0.0.1:9001"}, "a.b-c_d@localhost": {"a.b-c_d", "localhost"},
		"alice": {}, "@alice": {}, "alice@": {}, "@@x": {}, "alice@shoal.example/x": {}, "alice@a b": {}, "al ice@shoal.example": {},
		"alice@shoal.example@x": {}, "alice@:80": {}, "alice@shoal.example?x": {}, "": {}, "alice@" + strings.Repeat("x", 500): {},
	} {
		name, host, ok := ParseHandle(s)
		if name != want[0] || host != want[1] || ok != (want[0] != "") {
			t.Errorf("%.60q: %q at %q, %v", s, name, host, ok)
		}
	}
}

func FuzzParseHandle(f *testing.F) {
	for _, s := range []string{"acct:alice@shoal.example", "@alice@[::1]:80", "a@b@c"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		name, host, ok := ParseHandle(s)
		if ok && (HostOf("https://"+host+"/") != host || name == "" || strings.ContainsAny(name, "@/ ")) {
			t.Fatalf("%q is %q at %q", s, name, host)
		}
	})
}

func TestDiscovery(t *testing.T) {
	b := builder(t)
	text, err := Encode(b.WebFinger("venue", b.At.Channel("venue"), ""))
	assert.NoError(t, err)
	jrd, err := DecodeJRD(text)
	if err != nil || !reflect.DeepEqual(jrd, b.WebFinger("venue", b.At.Channel("venue"), b.At.Channel("venue"))) {
		t.Errorf("after a round trip: %+v, %v", jrd, err)
	}
	if got := jrd.Link(RelSelf); got != "https://shoal.example/video-channels/venue" {
		t.Errorf("self is %q", got)
	}
	if got := b.NodeInfoLinks().Link(RelApplication); got != "https://shoal.example/accounts/peertube" {
		t.Errorf("the instance's actor is %q", got)
	}
	text, err = Encode(NewNodeInfo("shoal", "1.0", "Ours", "text"))
	assert.NoError(t, err)
	info, err := DecodeNodeInfo(text)
	if err != nil || info.Software != (NodeSoftware{"shoal", "1.0"}) || info.Metadata.Name != "Ours" || info.Version != "2.0" {
		t.Errorf("node info is %+v, %v", info, err)
	}
	if _, err := DecodeNodeInfo([]byte("[]")); !errors.Is(err, ErrMalformed) {
		t.Errorf("not an object: %v", err)
	}
	if _, err := DecodeJRD([]byte("[]")); !errors.Is(err, ErrMalformed) {
		t.Errorf("not an object: %v", err)
	}
	var xrd struct {
		Link []struct {
			Rel      string `xml:"rel,attr"`
			Template string `xml:"template,attr"`
		}
	}
	if err := xml.Unmarshal(b.HostMeta(), &xrd); err != nil || len(xrd.Link) != 1 || xrd.Link[0].Rel != "lrdd" ||
		xrd.Link[0].Template != "https://shoal.example/.well-known/webfinger?resource={uri}" {
		t.Errorf("host-meta is %+v, %v", xrd, err)
	}
}
