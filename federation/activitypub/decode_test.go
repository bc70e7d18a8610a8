package activitypub

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"shoal/federation/ldsig"
	"shoal/internal/testkit/assert"
)

func decode(t *testing.T, text string) *Activity {
	t.Helper()
	a, err := DecodeActivity([]byte(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return a
}

// TestDecodeForms checks that equivalent JSON forms decode to the same value.
func TestDecodeForms(t *testing.T) {
	want := decode(t, `{"type":"Like","id":"https://a.example/1","actor":"https://a.example/u","object":"https://b.example/v","to":["https://b.example/u"]}`)
	for _, text := range []string{
		`{"type":["Like"],"id":"https://a.example/1","actor":{"id":"https://a.example/u","type":"Person"},"object":["https://b.example/v"],"to":"https://b.example/u"}`,
		`{"@context":[{"x":1}],"ID":"https://evil.example","id":"https://a.example/1","Actor":"https://evil.example/u","type":"Like","actor":["https://a.example/u"],"object":"https://b.example/v","to":{"id":"https://b.example/u"}}`,
	} {
		if got := decode(t, text); !reflect.DeepEqual(got, want) {
			t.Errorf("%s is %+v, want %+v", text, got, want)
		}
	}
	whole := decode(t, `{"type":"Like","id":"https://a.example/1","actor":"https://a.example/u","object":{"type":"Video","id":"https://b.example/v"}}`)
	if whole.Object.ID() != "https://b.example/v" || whole.Object.Type() != TypeVideo || whole.To != nil {
		t.Errorf("with an embedded object: got %+v", whole)
	}
}

// TestFormsUnderSignature checks that forms with the same linked-data signature decode to the same
// value, so that a forwarder cannot hide part of a document.
func TestFormsUnderSignature(t *testing.T) {
	docs := outgoingDocuments(t, publicKey(t))
	for _, tc := range []struct{ doc, from, to string }{
		{"create-cache", `"expires":"2026-11-25T13:00:00.000Z"`, `"expires":["2026-11-25T13:00:00.000Z"]`},
		{"create-cache", `"expires":"2026-11-25T13:00:00.000Z"`, `"expires":[null,"2026-11-25T13:00:00.000Z","2026-11-25T13:00:00.000Z"]`},
		{"create-cache", `"object":"` + remoteVideo + `"`, `"object":[{"id":"` + remoteVideo + `"}]`},
		{"create-cache", `"url":{`, `"url":[{`},
		{"create-cache", `"mediaType":"application/x-mpegURL"`, `"mediaType":["application/x-mpegURL"]`},
		{"create-cache", `"href":"https://shoal.example/redundancy/hls/` + uuid2 + `"`, `"href":{"id":"https://shoal.example/redundancy/hls/` + uuid2 + `"}`},
		{"view-viewer", `"expires":"2026-11-25T12:02:00.000Z"`, `"expires":["2026-11-25T12:02:00.000Z",null]`},
		{"view-counter", `"result":{`, `"result":[null,{`},
		{"update-video", `"state":1`, `"state":["1"]`},
		{"update-video", `"permanentLive":false`, `"permanentLive":"false"`},
		{"update-video", `"name":"Monday at the Venue"`, `"name":["Monday at the Venue"]`},
		{"create-comment", `"inReplyTo":"` + remoteVideo + `"`, `"inReplyTo":{"id":"` + remoteVideo + `"}`},
		{"create-comment", `"content":"Fine *song*"`, `"content":[null,"Fine *song*"]`},
	} {
		plain, err := Encode(docs[tc.doc])
		assert.NoError(t, err)
		signed, err := ldsig.Sign(json.RawMessage(plain), "https://shoal.example/accounts/peertube", key(), noon)
		assert.NoError(t, err)
		text := strings.Replace(string(signed), tc.from, tc.to, 1)
		if strings.HasSuffix(tc.to, "{") { // the replacement opened a list
			text = closeList(t, text, strings.LastIndex(tc.to, "{")+strings.Index(text, tc.to))
		}
		if text == string(signed) {
			t.Fatalf("%s: %s not found", tc.doc, tc.from)
		}
		d, err := ldsig.Read([]byte(text))
		assert.NoError(t, err)
		if err := d.Verify(&key().PublicKey, 0); err != nil {
			t.Errorf("%s with %s: %v", tc.doc, tc.to, err) // such a form would not need to be decoded
			continue
		}
		if got, want := decode(t, text), decode(t, string(signed)); !reflect.DeepEqual(got, want) {
			t.Errorf("%s with %s is read as %+v, want %+v", tc.doc, tc.to, got, want)
		}
	}
}

// closeList inserts a closing bracket after the object that starts at the given offset.
func closeList(t *testing.T, text string, at int) string {
	t.Helper()
	dec := json.NewDecoder(strings.NewReader(text[at:]))
	var o json.RawMessage
	assert.NoError(t, dec.Decode(&o))
	return text[:at+len(o)] + "]" + text[at+len(o):]
}

func TestDecodeVideoForms(t *testing.T) {
	o, err := Decode([]byte(`{"type":"Video","id":"https://a.example/v","views":"3","duration":"PT5S","attributedTo":"https://a.example/c",
		"icon":{"type":"Image","url":{"type":"Link","href":"https://a.example/1.jpg"},"mediaType":"image/jpeg","width":280,"height":"157"},
		"url":"https://a.example/page","tag":{"type":"Hashtag","name":"x"},"category":{"identifier":7},"licence":"by","state":1.0,
		"subtitleLanguage":[{"identifier":"fr","url":[{"mediaType":"application/x-mpegURL","href":"https://a.example/1.m3u8"},{"mediaType":"text/vtt","href":"https://a.example/1.vtt"}]}],
		"published":"2026-11-25T13:00:00+01:00","updated":"yesterday","likes":{"id":"https://a.example/l"},"isLiveBroadcast":"yes","latencyMode":3}`))
	assert.NoError(t, err)
	v := o.(*Video)
	for what, ok := range map[string]bool{
		"views":        v.Views != nil && *v.Views == 3,
		"attributedTo": reflect.DeepEqual(v.AttributedTo, []Attribution{{ID: "https://a.example/c"}}),
		"icon":         len(v.Icon) == 1 && v.Icon[0].URL == "https://a.example/1.jpg" && v.Icon[0].Height == 157,
		"url":          v.Page() == "https://a.example/page",
		"tag":          len(v.Tag) == 1 && v.Tag[0].Name == "x",
		"category":     v.Category != nil && v.Category.ID == "7",
		"licence":      v.Licence != nil && v.Licence.ID == "",
		"state":        v.State == 1,
		"subtitles":    len(v.SubtitleLanguage) == 1 && v.SubtitleLanguage[0].URL == "https://a.example/1.vtt",
		"published":    v.Published.Equal(noon),
		"updated":      v.Updated.IsZero(),
		"likes":        v.Likes == "https://a.example/l",
		"live":         !v.IsLiveBroadcast,
		"latency":      v.LatencyMode != nil && *v.LatencyMode == LatencySmall,
	} {
		if !ok {
			t.Errorf("%s: %+v", what, v)
		}
	}
}

var malformedDocuments = []string{
	``, `null`, `[]`, `"x"`, `{`, `{}`, `{"type":5}`, `{"type":"Like"}{}`, `{"type":"Like"}}`, `{"type":"Like"} x`,
	`{"type":"Like","x":` + strings.Repeat("[", MaxDepth) + strings.Repeat("]", MaxDepth) + `}`,
	`{"type":"Like","x":[` + strings.Repeat("1,", MaxValues) + `1]}`,
	strings.Repeat(`{"a":`, 100_000),
}

func TestDecodeMalformed(t *testing.T) {
	for _, text := range malformedDocuments {
		if o, err := Decode([]byte(text)); !errors.Is(err, ErrMalformed) {
			t.Errorf("%.60s: %v, %v", text, o, err)
		}
		if _, err := DecodeActivity([]byte(text)); !errors.Is(err, ErrMalformed) {
			t.Errorf("%.60s: %v", text, err)
		}
	}
	long := `{"type":"OrderedCollectionPage","id":"https://a.example/p","orderedItems":["` + strings.Repeat(`https://a.example/1","`, 1500) + `x"]}`
	o, err := Decode([]byte(long))
	if err != nil || len(o.(*Collection).Items) != maxList {
		t.Errorf("a long page: %v", err)
	}
	nested := strings.Repeat(`{"type":"Undo","id":"https://a.example/1","object":`, 10) + `"https://a.example/2"` + strings.Repeat("}", 10)
	if _, err := Decode([]byte(nested)); err != nil {
		t.Errorf("nested: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, text := range malformedDocuments {
		if len(text) < 1000 {
			f.Add([]byte(text))
		}
	}
	files, err := filepath.Glob("testdata/*.json")
	if err != nil || len(files) == 0 {
		f.Fatal("no golden files", err)
	}
	for _, name := range files {
		text, err := os.ReadFile(name)
		assert.NoError(f, err)
		f.Add(text)
	}
	for _, text := range mastodonActivities {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if j, err := DecodeJRD(text); err == nil {
			j.Link(RelSelf)
		}
		o, err := Decode(text)
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		first, err := Encode(o)
		assert.NoError(t, err)
		again, err := Decode(first)
		if err != nil {
			t.Fatalf("%s is written as %s: %v", text, first, err)
		}
		if second, err := Encode(again); err != nil || string(first) != string(second) {
			t.Fatalf("%s is written as %s, then as %s (%v)", text, first, second, err)
		}
		validate(o) // must not panic
	})
}

// validate applies the rules for o's type.
func validate(o Object) error {
	rules := Rules{Local: true}
	switch o := o.(type) {
	case *Actor:
		return rules.Actor(o, o.ID)
	case *Video:
		return rules.Video(o, o.ID)
	case *Note:
		return rules.Note(o)
	case *CacheFile:
		return rules.CacheFile(o)
	case *WatchAction:
		return rules.WatchAction(o)
	case *Playlist:
		return rules.Playlist(o, o.ID)
	case *Element:
		return rules.Element(o)
	case *Activity:
		return rules.Activity(o)
	}
	return nil
}

// mastodonActivities has a sample of each activity that Mastodon sends.
var mastodonActivities = map[string]string{
	"Follow": `{"@context":"https://www.w3.org/ns/activitystreams","id":"https://social.example/0d1","type":"Follow",
		"actor":"https://social.example/users/bea","object":"https://shoal.example/video-channels/venue"}`,
	"Undo Follow": `{"@context":"https://www.w3.org/ns/activitystreams","id":"https://social.example/users/bea#follows/1/undo","type":"Undo",
		"actor":"https://social.example/users/bea","object":{"id":"https://social.example/0d1","type":"Follow",
		"actor":"https://social.example/users/bea","object":"https://shoal.example/video-channels/venue"}}`,
	"Create": `{"@context":["https://www.w3.org/ns/activitystreams",{"sensitive":"as:sensitive","Hashtag":"as:Hashtag"}],
		"id":"https://social.example/users/bea/statuses/5/activity","type":"Create","actor":"https://social.example/users/bea",
		"published":"2026-11-25T12:00:00Z","to":["https://www.w3.org/ns/activitystreams#Public"],
		"cc":["https://social.example/users/bea/followers","https://shoal.example/accounts/alice"],
		"object":{"id":"https://social.example/users/bea/statuses/5","type":"Note","summary":null,
		"inReplyTo":"https://shoal.example/videos/watch/` + uuid1 + `","published":"2026-11-25T12:00:00Z",
		"url":"https://social.example/@bea/5","attributedTo":"https://social.example/users/bea",
		"to":["https://www.w3.org/ns/activitystreams#Public"],"cc":["https://social.example/users/bea/followers"],"sensitive":false,
		"content":"<p>so good</p>","contentMap":{"en":"<p>so good</p>"},"attachment":[],
		"tag":[{"type":"Mention","href":"https://shoal.example/accounts/alice","name":"@alice@shoal.example"},
		{"type":"Emoji","name":":x:","icon":{"type":"Image","url":"https://social.example/x.png"}}],
		"replies":{"id":"https://social.example/users/bea/statuses/5/replies","type":"Collection","first":{"type":"CollectionPage","items":[]}}}}`,
	"Update": `{"@context":"https://www.w3.org/ns/activitystreams","id":"https://social.example/users/bea/statuses/5#updates/1","type":"Update",
		"actor":"https://social.example/users/bea","to":["as:Public"],"object":{"id":"https://social.example/users/bea/statuses/5",
		"type":"Note","published":"2026-11-25T12:00:00Z","updated":"2026-11-25T12:05:00Z","attributedTo":"https://social.example/users/bea",
		"to":["as:Public"],"content":"<p>so very good</p>"}}`,
	"Delete": `{"@context":"https://www.w3.org/ns/activitystreams","id":"https://social.example/users/bea/statuses/5#delete","type":"Delete",
		"actor":"https://social.example/users/bea","to":["https://www.w3.org/ns/activitystreams#Public"],
		"object":{"id":"https://social.example/users/bea/statuses/5","type":"Tombstone","atomUri":"https://social.example/users/bea/statuses/5"},
		"signature":{"type":"RsaSignature2017","creator":"https://social.example/users/bea#main-key","created":"2026-11-25T12:10:00Z","signatureValue":"AAAA"}}`,
	"Like": `{"@context":"https://www.w3.org/ns/activitystreams","id":"https://social.example/users/bea#likes/9","type":"Like",
		"actor":"https://social.example/users/bea","object":"https://shoal.example/videos/watch/` + uuid1 + `"}`,
	"Announce": `{"@context":"https://www.w3.org/ns/activitystreams","id":"https://social.example/users/bea/statuses/6/activity","type":"Announce",
		"actor":"https://social.example/users/bea","published":"2026-11-25T12:20:00Z","to":["https://www.w3.org/ns/activitystreams#Public"],
		"cc":["https://shoal.example/video-channels/venue","https://social.example/users/bea/followers"],
		"object":"https://shoal.example/videos/watch/` + uuid1 + `"}`,
	"Undo Announce": `{"@context":"https://www.w3.org/ns/activitystreams","id":"https://social.example/users/bea/statuses/6/activity/undo","type":"Undo",
		"actor":"https://social.example/users/bea","to":["https://www.w3.org/ns/activitystreams#Public"],"object":{
		"id":"https://social.example/users/bea/statuses/6/activity","type":"Announce","actor":"https://social.example/users/bea",
		"object":"https://shoal.example/videos/watch/` + uuid1 + `"}}`,
	"Delete account": `{"@context":"https://www.w3.org/ns/activitystreams","id":"https://social.example/users/bea#delete","type":"Delete",
		"actor":"https://social.example/users/bea","to":["https://www.w3.org/ns/activitystreams#Public"],"object":"https://social.example/users/bea"}`,
}

func TestMastodon(t *testing.T) {
	for name, text := range mastodonActivities {
		a := decode(t, text)
		if err := (Rules{}).Activity(a); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if a.Actor != "https://social.example/users/bea" || a.Object.ID() == "" {
			t.Errorf("%s is %+v", name, a)
		}
	}
	note := decode(t, mastodonActivities["Create"]).Object.Object.(*Note)
	if note.Content != "<p>so good</p>" || note.MediaType != "" || note.URL != "https://social.example/@bea/5" || len(note.Tag) != 2 ||
		note.Tag[0].Href != "https://shoal.example/accounts/alice" || (Rules{}).Note(note) != nil {
		t.Errorf("the note is %+v", note)
	}
	if gone := decode(t, mastodonActivities["Delete"]); gone.Object.Type() != TypeTombstone || gone.Creator != "https://social.example/users/bea#main-key" {
		t.Errorf("the deletion is %+v", gone)
	}
	if undone := decode(t, mastodonActivities["Undo Follow"]).Object.Object.(*Activity); undone.ID != "https://social.example/0d1" ||
		undone.Object.ID() != "https://shoal.example/video-channels/venue" {
		t.Errorf("undone activity = %+v", undone)
	}
	o, err := Decode([]byte(`{"type":"Person","id":"https://social.example/users/bea","preferredUsername":"bea","inbox":"https://social.example/users/bea/inbox",
		"icon":{"type":"Image","mediaType":"image/png","url":"https://social.example/bea.png"},"endpoints":{"sharedInbox":"https://social.example/inbox"},
		"publicKey":{"id":"https://social.example/users/bea#main-key","owner":"https://social.example/users/bea","publicKeyPem":"x"},
		"attachment":[{"type":"PropertyValue","name":"x","value":"y"}],"manuallyApprovesFollowers":true}`))
	assert.NoError(t, err)
	if a := o.(*Actor); a.SharedInbox() != "https://social.example/inbox" || len(a.Icon) != 1 || a.PublicKey.Owner != a.ID {
		t.Errorf("the actor is %+v", a)
	} else if a.Endpoints.SharedInbox = "https://victim.example/inbox"; a.SharedInbox() != a.Inbox {
		t.Errorf("SharedInbox() = %s", a.SharedInbox())
	}
}

func TestViewForm(t *testing.T) {
	for text, want := range map[string]ViewForm{
		`{"type":"View"}`: ViewCount,
		`{"type":"View","expires":"2026-11-25T12:00:00Z"}`:                                     ViewViewer,
		`{"type":"View","expires":"2026-11-25T12:00:00Z","result":{"userInteractionCount":3}}`: ViewCounter,
		`{"type":"Like"}`: 0,
	} {
		if got := decode(t, text); got.ViewForm() != want || got.ViewWeight() != 1 {
			t.Errorf("%s: %d for %d, want %d", text, got.ViewForm(), got.ViewWeight(), want)
		}
	}
	for text, want := range map[string]ViewForm{
		`{"type":"View","result":{"interactionType":"ViewAction","userInteractionCount":3}}`:                                  ViewCount,
		`{"type":"View","expires":"2026-11-25T12:00:00Z","result":{"interactionType":"ViewAction","userInteractionCount":3}}`: ViewViewer,
	} {
		if got := decode(t, text); got.ViewForm() != want || got.ViewWeight() != 3 {
			t.Errorf("%s: %d for %d, want %d for 3", text, got.ViewForm(), got.ViewWeight(), want)
		}
	}
}

func BenchmarkDecode(b *testing.B) {
	text, err := os.ReadFile("testdata/update-video.json")
	assert.NoError(b, err)
	b.ReportAllocs()
	for b.Loop() {
		a, err := DecodeActivity(text)
		assert.NoError(b, err)
		assert.NoError(b, (Rules{}).Activity(a))
	}
}
