package ldsig

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/piprate/json-gold/ld"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const creator = "https://shoal.example/accounts/peertube"

var (
	key = sync.OnceValue(func() *rsa.PrivateKey {
		k, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			panic(err)
		}
		return k
	})
	now = time.Date(2026, 11, 23, 15, 58, 11, 865e6, time.UTC)
)

// cacheContext is the context that PeerTube gives a CacheFile.
const cacheContext = `["https://www.w3.org/ns/activitystreams","https://w3id.org/security/v1",` +
	`{"RsaSignature2017":"https://w3id.org/security#RsaSignature2017"},{"pt":"https://joinpeertube.org/ns#","sc":"http://schema.org/",` +
	`"expires":"sc:expires","CacheFile":"pt:CacheFile","size":{"@type":"sc:Number","@id":"pt:size"},"fps":{"@type":"sc:Number","@id":"pt:fps"}}]`

const cacheBody = `"type":"Create","id":"https://shoal.example/redundancy/1/activity","actor":"https://shoal.example/accounts/peertube",` +
	`"to":["https://www.w3.org/ns/activitystreams#Public","https://tube.example/accounts/root/followers"],"cc":[],` +
	`"object":{"type":"CacheFile","id":"https://shoal.example/redundancy/1","object":"https://tube.example/videos/watch/1",` +
	`"expires":"2026-11-23T16:58:11.865Z","url":{"type":"Link","mediaType":"application/x-mpegURL","href":"https://shoal.example/files/1"}}`

const cacheFile = `{"@context":` + cacheContext + `,` + cacheBody + `}`

// mastodon is an activity in Mastodon's form, with a different context, language maps and unknown
// terms.
const mastodon = `{"@context":["https://www.w3.org/ns/activitystreams",{"ostatus":"http://ostatus.org#","atomUri":"ostatus:atomUri",` +
	`"inReplyToAtomUri":"ostatus:inReplyToAtomUri","conversation":"ostatus:conversation","sensitive":"as:sensitive",` +
	`"toot":"http://joinmastodon.org/ns#","votersCount":"toot:votersCount","Hashtag":"as:Hashtag",` +
	`"_misskey_quote":"https://misskey-hub.net/ns#_misskey_quote","gts":"https://gotosocial.org/ns#",` +
	`"interactionPolicy":{"@id":"gts:interactionPolicy","@type":"@id"},"canQuote":{"@id":"gts:canQuote","@type":"@id"},` +
	`"automaticApproval":{"@id":"gts:automaticApproval","@type":"@id"},` +
	`"focalPoint":{"@container":"@list","@id":"toot:focalPoint"}}],"id":"https://social.example/users/a/statuses/1/activity","type":"Create",` +
	`"actor":"https://social.example/users/a","published":"2026-11-23T15:58:11Z","to":["https://www.w3.org/ns/activitystreams#Public"],` +
	`"cc":["https://social.example/users/a/followers"],"object":{"id":"https://social.example/users/a/statuses/1","type":"Note","summary":null,` +
	`"inReplyTo":"https://shoal.example/videos/watch/1","attributedTo":"https://social.example/users/a","sensitive":false,` +
	`"atomUri":"https://social.example/users/a/statuses/1","conversation":"tag:social.example,2026:objectId=1","content":"<p>hi</p>",` +
	`"contentMap":{"en":"<p>hi</p>"},"attachment":[{"type":"Document","mediaType":"image/png","url":"https://social.example/1.png",` +
	`"focalPoint":[0.0,-0.5],"width":10}],"tag":[{"type":"Hashtag","href":"https://social.example/tags/x","name":"#x"}],` +
	`"interactionPolicy":{"canQuote":{"automaticApproval":["https://www.w3.org/ns/activitystreams#Public"]}},` +
	`"likes":{"id":"https://social.example/users/a/statuses/1/likes","type":"Collection","totalItems":0},` +
	`"replies":{"id":"https://social.example/users/a/statuses/1/replies","type":"Collection","first":{"type":"CollectionPage",` +
	`"next":"https://social.example/users/a/statuses/1/replies?page=true","partOf":"https://social.example/users/a/statuses/1/replies","items":[]}}}}`

// withProof is a comment as PeerTube 9 writes it. Its proof (FEP-8b32) repeats the context and is
// covered by the signature.
const (
	proofContext = `["https://www.w3.org/ns/activitystreams","https://w3id.org/security/v1",{"RsaSignature2017":"https://w3id.org/security#RsaSignature2017",` +
		`"DataIntegrityProof":"https://w3id.org/security#DataIntegrityProof","proof":{"@id":"https://w3id.org/security#proof","@type":"@id"},` +
		`"cryptosuite":{"@id":"https://w3id.org/security#cryptosuite","@type":"https://w3id.org/security#cryptosuiteString"},` +
		`"proofPurpose":{"@id":"https://w3id.org/security#proofPurpose","@type":"@vocab"},` +
		`"proofValue":{"@id":"https://w3id.org/security#proofValue","@type":"https://w3id.org/security#multibase"},` +
		`"verificationMethod":{"@id":"https://w3id.org/security#verificationMethod","@type":"@id"},` +
		`"assertionMethod":{"@id":"https://w3id.org/security#assertionMethod","@type":"@id","@container":"@set"},` +
		`"Multikey":"https://w3id.org/security#Multikey","controller":{"@id":"https://w3id.org/security#controller","@type":"@id"},` +
		`"publicKeyMultibase":{"@id":"https://w3id.org/security#publicKeyMultibase","@type":"https://w3id.org/security#multibase"}},` +
		`{"pt":"https://joinpeertube.org/ns#","sc":"http://schema.org/","replyApproval":"pt:replyApproval"}]`
	withProof = `{"@context":` + proofContext + `,"type":"Create","id":"https://tube.example/videos/watch/1/comments/2/activity",` +
		`"actor":"https://tube.example/accounts/bea","to":["https://www.w3.org/ns/activitystreams#Public"],"cc":["https://tube.example/accounts/bea/followers"],` +
		`"object":{"type":"Note","id":"https://tube.example/videos/watch/1/comments/2","content":"Bravo","mediaType":"text/markdown",` +
		`"inReplyTo":"https://shoal.example/videos/watch/1","replyApproval":null,"published":"2026-11-23T15:58:11.865Z",` +
		`"url":"https://tube.example/videos/watch/1/comments/2","attributedTo":"https://tube.example/accounts/bea"},` +
		`"proof":{"@context":` + proofContext + `,"type":"DataIntegrityProof","cryptosuite":"eddsa-jcs-2022",` +
		`"verificationMethod":"https://tube.example/accounts/bea#ed25519-key","proofPurpose":"assertionMethod","proofValue":"z42ffGu6","created":"2026-11-23T15:58:11Z"}}`
)

func sign(t testing.TB, doc string) []byte {
	t.Helper()
	out, err := Sign(json.RawMessage(doc), creator, key(), now)
	assert.NoError(t, err)
	return out
}

func verify(doc []byte) error {
	d, err := Read(doc)
	if err != nil {
		return err
	}
	return d.Verify(&key().PublicKey, 0)
}

func TestSignAndVerify(t *testing.T) {
	other, err := rsa.GenerateKey(rand.Reader, 2048)
	assert.NoError(t, err)
	for name, doc := range map[string]string{"CacheFile": cacheFile, "Mastodon's Note": mastodon} {
		out := sign(t, doc)
		if !bytes.HasPrefix(out, []byte(strings.TrimSuffix(doc, "}"))) || !json.Valid(out) {
			t.Errorf("%s: the document was changed: %s", name, out)
		}
		d, err := Read(out)
		assert.NoError(t, err)
		if d.Creator != creator || !d.Created.Equal(now) {
			t.Errorf("%s: by %s at %s", name, d.Creator, d.Created)
		}
		if err := d.Verify(&key().PublicKey, 0); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if err := d.Verify(&key().PublicKey, 0); err != nil {
			t.Errorf("%s, once more: %v", name, err)
		}
		if err := d.Verify(&other.PublicKey, 0); !errors.Is(err, ErrSignature) {
			t.Errorf("%s, another key: %v", name, err)
		}
		if err := d.Verify(&key().PublicKey, 4096); err == nil {
			t.Errorf("%s: a short key was accepted", name)
		}
	}
}

// TestCanonical compares a document's statements and hash with ones derived directly from the
// context definitions.
func TestCanonical(t *testing.T) {
	const as, pt = "https://www.w3.org/ns/activitystreams#", "https://joinpeertube.org/ns#"
	lines := []string{
		`<https://shoal.example/redundancy/1/activity> <http://www.w3.org/1999/02/22-rdf-syntax-ns#type> <` + as + `Create> .`,
		`<https://shoal.example/redundancy/1/activity> <` + as + `actor> <https://shoal.example/accounts/peertube> .`,
		`<https://shoal.example/redundancy/1/activity> <` + as + `object> <https://shoal.example/redundancy/1> .`,
		`<https://shoal.example/redundancy/1/activity> <` + as + `to> <` + as + `Public> .`,
		`<https://shoal.example/redundancy/1/activity> <` + as + `to> <https://tube.example/accounts/root/followers> .`,
		`<https://shoal.example/redundancy/1> <http://www.w3.org/1999/02/22-rdf-syntax-ns#type> <` + pt + `CacheFile> .`,
		`<https://shoal.example/redundancy/1> <` + as + `object> <https://tube.example/videos/watch/1> .`,
		`<https://shoal.example/redundancy/1> <http://schema.org/expires> "2026-11-23T16:58:11.865Z" .`,
		`<https://shoal.example/redundancy/1> <` + as + `url> _:c14n0 .`,
		`_:c14n0 <http://www.w3.org/1999/02/22-rdf-syntax-ns#type> <` + as + `Link> .`,
		`_:c14n0 <` + as + `href> <https://shoal.example/files/1> .`,
		`_:c14n0 <` + as + `mediaType> "application/x-mpegURL" .`,
	}
	slices.Sort(lines)
	content, err := parseObject([]byte(cacheFile))
	assert.NoError(t, err)
	got, err := canonicalHash(content)
	assert.NoError(t, err)
	if want := sha256.Sum256([]byte(strings.Join(lines, "\n") + "\n")); got != want {
		t.Errorf("hash %x, want %x", got, want)
	}
}

// TestProof compares the hash of a document that has a proof with the JSON-LD library's, which
// reads it as PeerTube does. The signature covers the proof.
func TestProof(t *testing.T) {
	content, err := parseObject([]byte(withProof))
	assert.NoError(t, err)
	text, err := ld.NewJsonLdProcessor().Normalize(content, embeddedContexts().options)
	assert.NoError(t, err)
	if got, err := canonicalHash(content); err != nil || got != sha256.Sum256([]byte(text.(string))) || strings.Count(text.(string), "security#") != 9 {
		t.Errorf("%v; the library returned %s", err, text)
	}
	good := string(sign(t, withProof))
	for _, tc := range []struct {
		name     string
		from, to string
		want     error
	}{
		{"nothing", "", "", nil},
		{"proof value", `"z42ffGu6"`, `"z42ffGu7"`, ErrSignature},
		{"proof purpose", `"proofPurpose":"assertionMethod"`, `"proofPurpose":"Create"`, ErrSignature},
		{"proof context", `"proof":{"@context":[`, `"proof":{"@context":[{"type":"as:url"},`, ErrContext},
	} {
		if err := verify([]byte(strings.Replace(good, tc.from, tc.to, 1))); !errors.Is(err, tc.want) {
			t.Errorf("%s: %v, want %v", tc.name, err, tc.want)
		}
	}
}

// TestOptions compares the directly generated signature statements with the library's.
func TestOptions(t *testing.T) {
	k := embeddedContexts()
	got, err := ld.NewJsonLdProcessor().Normalize(map[string]any{
		"@context": SecurityV1, "creator": creator, "created": "2026-11-23T15:58:11.865Z",
	}, k.options)
	assert.NoError(t, err)
	if want := optionsQuads(creator, "2026-11-23T15:58:11.865Z", ""); got != want {
		t.Errorf("the library returned %s, we generate %s", got, want)
	}
}

// TestExpires verifies a Mastodon-style signature with an expiry. The library supplies the signed
// text.
func TestExpires(t *testing.T) {
	const options = `"creator":"` + creator + `","created":"2026-11-23T15:58:11Z","expires":"2026-11-25T15:58:11Z"`
	quads := func(doc string) string {
		content, err := parseObject([]byte(doc))
		assert.NoError(t, err)
		text, err := ld.NewJsonLdProcessor().Normalize(content, embeddedContexts().options)
		assert.NoError(t, err)
		return text.(string)
	}
	sum := hashToSign(quads(`{"@context":"`+SecurityV1+`",`+options+`}`), sha256.Sum256([]byte(quads(mastodon))))
	value, err := rsa.SignPKCS1v15(nil, key(), crypto.SHA256, sum[:])
	assert.NoError(t, err)
	good := strings.TrimSuffix(mastodon, "}") + `,"signature":{"type":"RsaSignature2017",` + options + `,"signatureValue":"` + base64.StdEncoding.EncodeToString(value) + `"}}`
	if d, err := Read([]byte(good)); err != nil || d.Expires.Sub(d.Created) != 48*time.Hour {
		t.Fatalf("%+v, %v", d, err)
	}
	for until, want := range map[string]error{`"2026-11-25T15:58:11Z"`: nil, `"2036-11-25T15:58:11Z"`: ErrSignature, `null`: ErrSignature, `7`: ErrMalformed} {
		if err := verify([]byte(strings.Replace(good, `"2026-11-25T15:58:11Z"`, until, 1))); !errors.Is(err, want) {
			t.Errorf("until %s: %v, want %v", until, err, want)
		}
	}
}

// TestTampering checks that any change to a signed document's values or term definitions is
// detected.
func TestTampering(t *testing.T) {
	good := string(sign(t, cacheFile))
	for _, tc := range []struct {
		name     string
		from, to string
		want     error
	}{
		{"actor", `"actor":"https://shoal`, `"actor":"https://evil`, ErrSignature},
		{"a deep value", `/files/1"`, `/files/2"`, ErrSignature},
		{"recipient removed", `,"https://tube.example/accounts/root/followers"`, ``, ErrSignature},
		{"creator", `"creator":"https://shoal`, `"creator":"https://evil`, ErrSignature},
		{"created", `"created":"2026-11-23T15`, `"created":"2026-11-23T16`, ErrSignature},
		{"a type of ActivityStreams", `"type":"Create"`, `"type":"Delete"`, ErrSignature},
		{"undefined property", `"cc":[]`, `"cc":[],"state":5`, ErrUndefined},
		{"undefined type", `"type":"Link"`, `"type":["Link","Video"],"x":"PlaylistElement"`, ErrUndefined},
		{"a type alone", `"type":"Link"`, `"type":["Link","PlaylistElement"]`, ErrUndefined},
		{"extra relative URL", `"cc":[]`, `"cc":["nobody"]`, ErrUndefined},
		{"extra URL that expansion drops", `"cc":[]`, `"cc":["https://a b"]`, ErrUndefined},
		{"a keyword for a URL", `"cc":[]`, `"cc":["@none"]`, ErrUndefined},
		{"named blank node", `"cc":[]`, `"cc":["_:b0"]`, ErrUndefined},
		{"invalid language map", `"mediaType":"application/x-mpegURL"`, `"nameMap":"application/x-mpegURL"`, ErrContext},
		{"a list in a list", `"cc":[]`, `"cc":[[]]`, ErrContext},
		{"a node in two places", `"cc":[]`, `"cc":[{"id":"https://shoal.example/redundancy/1","type":"CacheFile"}]`, ErrMalformed},
		{"a keyword", `"cc":[]`, `"@graph":[]`, ErrContext},
		{"an index", `"type":"Link"`, `"@index":"x","type":"Link"`, ErrContext},
		{"property written as an IRI", `"actor":`, `"as:actor":`, ErrContext},
		{"nested context", `"type":"Link"`, `"@context":{"href":"as:url"},"type":"Link"`, ErrContext},
		{"a context that is not embedded", `["https://www.w3.org/ns/activitystreams"`, `["https://evil.example/context"`, ErrContext},
		{"no context", `"@context"`, `"cc"`, ErrContext},
		{"alias for actor", `"expires":"sc:expires"`, `"expires":"sc:expires","who":"as:actor"`, ErrContext},
		{"actor undefined", `"expires":"sc:expires"`, `"expires":"sc:expires","actor":null`, ErrContext},
		{"actor redefined", `"expires":"sc:expires"`, `"expires":"sc:expires","actor":"sc:actor"`, ErrContext},
		{"type redefined", `"expires":"sc:expires"`, `"expires":"sc:expires","Delete":"as:Create"`, ErrContext},
		{"prefix redefined", `"pt":"https://joinpeertube.org/ns#"`, `"pt":"https://evil.example/ns#"`, ErrContext},
		{"a prefix for all URLs", `"expires":"sc:expires"`, `"expires":"sc:expires","https":"https://evil.example/"`, ErrContext},
		{"a term that is a URL", `"expires":"sc:expires"`, `"expires":"sc:expires","https://x.example/":"https://y.example/"`, ErrContext},
		{"vocabulary-relative values", `"expires":"sc:expires"`, `"expires":"sc:expires","x":{"@id":"sc:x","@type":"@vocab"}`, ErrContext},
		{"a context in a term", `"expires":"sc:expires"`, `"expires":"sc:expires","x":{"@id":"sc:x","@context":{"href":"as:url"}}`, ErrContext},
		{"reverse term", `"expires":"sc:expires"`, `"expires":"sc:expires","x":{"@reverse":"sc:x"}`, ErrContext},
		{"a term that is dropped", `"expires":"sc:expires"`, `"expires":"sc:expires","x":"@nest"`, ErrContext},
		{"default language", `"expires":"sc:expires"`, `"expires":"sc:expires","@language":"en"`, ErrContext},
		{"another vocabulary", `"expires":"sc:expires"`, `"expires":"sc:expires","@vocab":"https://evil.example/"`, ErrContext},
		{"another base", `"expires":"sc:expires"`, `"expires":"sc:expires","@base":"https://evil.example/"`, ErrContext},
		{"an import", `"expires":"sc:expires"`, `"expires":"sc:expires","@import":"https://evil.example/"`, ErrContext},
		{"a container for a known name", `"expires":"sc:expires"`, `"expires":{"@id":"sc:expires","@container":"@list"}`, ErrContext},
		{"invalid context", `["https://www.w3.org/ns/activitystreams"`, `[7,"https://www.w3.org/ns/activitystreams"`, ErrContext},
		{"an unused term", `"expires":"sc:expires"`, `"expires":"sc:expires","unused":"sc:unused"`, nil},
		{"white space and order of receivers", `"to":["https://www.w3.org/ns/activitystreams#Public",`, `"to": ["https://www.w3.org/ns/activitystreams#Public", `, nil},
	} {
		changed := strings.Replace(good, tc.from, tc.to, 1)
		if changed == good {
			t.Fatalf("%s: nothing was changed", tc.name)
		}
		if err := verify([]byte(changed)); !errors.Is(err, tc.want) || (err == nil) != (tc.want == nil) {
			t.Errorf("%s: %v, want %v", tc.name, err, tc.want)
		}
	}
}

func TestRead(t *testing.T) {
	good := string(sign(t, cacheFile))
	for _, tc := range []struct {
		name, text string
		want       error
	}{
		{"no signature", cacheFile, ErrUnsigned},
		{"another type", strings.Replace(good, "RsaSignature2017\",\"creator", "Ed25519Signature2018\",\"creator", 1), ErrUnsigned},
		{"not an object", `[]`, ErrMalformed},
		{"null", `null`, ErrMalformed},
		{"two objects", good + good, ErrMalformed},
		{"half", good[:len(good)/2], ErrMalformed},
		{"a nonce", strings.Replace(good, `"creator"`, `"nonce":"x","creator"`, 1), ErrMalformed},
		{"no creator", strings.Replace(good, `"creator"`, `"id"`, 1), ErrMalformed},
		{"statement injected through creator", strings.Replace(good, `"creator":"`, `"creator":"https://x.example/> .\n<`, 1), ErrMalformed},
		{"invalid date", strings.Replace(good, `"created":"2026-11-23T`, `"created":"2026-13-23T`, 1), ErrMalformed},
		{"invalid base64", strings.Replace(good, `"signatureValue":"`, `"signatureValue":"?`, 1), ErrMalformed},
		{"too large", `{"x":"` + strings.Repeat("x", MaxSize) + `"}`, ErrTooLarge},
	} {
		if _, err := Read([]byte(tc.text)); !errors.Is(err, tc.want) {
			t.Errorf("%s: %v, want %v", tc.name, err, tc.want)
		}
	}
}

// TestSignRefuses checks that documents that remote instances would reject are not signed.
func TestSignRefuses(t *testing.T) {
	for name, doc := range map[string]string{
		"undefined property": strings.Replace(cacheFile, `"cc":[]`, `"cc":[],"views":1`, 1),
		"no context":         `{` + cacheBody + `}`,
		"already signed":     strings.Replace(cacheFile, `"cc":[]`, `"cc":[],"signature":{}`, 1),
		"not an object":      `[]`,
	} {
		if _, err := Sign(json.RawMessage(doc), creator, key(), now); err == nil {
			t.Errorf("%s: signed", name)
		}
	}
	if _, err := Sign(json.RawMessage(cacheFile), "peertube", key(), now); err == nil {
		t.Error("signed without a valid creator")
	}
	if _, err := Sign(json.RawMessage(strings.Replace(cacheFile, `"cc":[]`, `"cc":[],"views":1`, 1)), creator, key(), now); !errors.Is(err, ErrUndefined) ||
		!strings.Contains(err.Error(), `"views"`) {
		t.Errorf("the error does not name the undefined term: %v", err)
	}
}

// TestComplexityLimits checks that hostile documents are rejected quickly.
func TestComplexityLimits(t *testing.T) {
	doc := func(object string) []byte {
		return []byte(`{"@context":"` + ActivityStreams + `","type":"Create","id":"https://a.example/1","object":` + object +
			`,"signature":{"type":"RsaSignature2017","creator":"` + creator + `","created":"2026-11-23T15:58:11Z","signatureValue":"AAAA"}}`)
	}
	// Nested identical nodes make URDNA2015 try every permutation of ten.
	identical := `{"attachment":[` + strings.Repeat(`{"tag":[`+strings.Repeat(`{"type":"Note"},`, 9)+`{"type":"Note"}]},`, 2) + `{"type":"Link"}]}`
	deep := strings.Repeat(`{"object":`, 40) + `{}` + strings.Repeat(`}`, 40)
	list := func(n int) string { return `[` + strings.Repeat(`{},`, n-1) + `{}]` }
	lists := strings.TrimSuffix(strings.Repeat(`{"to":`+list(maxList)+`},`, maxValues/maxList+1), ",")
	blank := strings.TrimSuffix(strings.Repeat(`{"to":`+list(150)+`},`, maxBlankNodes/150+1), ",")
	for name, object := range map[string]string{
		"alike": identical, "deep": deep, "a list": list(maxList + 1), "values": "[" + lists + "]", "nodes": "[" + blank + "]",
	} {
		start := time.Now()
		if err := verify(doc(object)); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: %v", name, err)
		}
		testenv.Within(t, name, time.Since(start), 5*time.Second)
	}
	// The worst accepted case: two identical nodes with five children each.
	largest := `{"attachment":[` + strings.Repeat(`{"tag":[`+strings.Repeat(`{"type":"Note"},`, 4)+`{"type":"Note"}]},`, 2) + `{"type":"Link"}]}`
	start := time.Now()
	if err := verify(doc(largest)); !errors.Is(err, ErrSignature) {
		t.Errorf("largest accepted document: %v", err)
	}
	testenv.Within(t, "largest accepted document", time.Since(start), 5*time.Second)
	// PeerTube sends many distinct files that each have the same three properties.
	var files strings.Builder
	for i := range 12 {
		fmt.Fprintf(&files, `{"type":"Link","href":"https://a.example/%d.mp4","attachment":[{"type":"Note","name":"x"},{"type":"Note","name":"y"}]},`, i)
	}
	if err := verify(doc(`{"tag":[` + strings.TrimSuffix(files.String(), ",") + `]}`)); !errors.Is(err, ErrSignature) {
		t.Errorf("files: %v", err)
	}
}

// TestContexts checks that every usable term is defined and that contexts are never fetched.
func TestContexts(t *testing.T) {
	terms := slices.DeleteFunc(slices.Sorted(maps.Keys(vocabulary)), func(s string) bool { return s == "pt" || s == "sc" || s == "RsaSignature2017" })
	var all any
	assert.NoError(t, json.Unmarshal(Context(terms...), &all))
	if _, err := embeddedContexts().parseContext(all); err != nil {
		t.Error(err)
	}
	if _, err := embeddedContexts().options.DocumentLoader.LoadDocument("https://w3id.org/identity/v1"); !errors.Is(err, ErrContext) {
		t.Errorf("another context: %v", err)
	}
	func() {
		defer func() {
			if recover() == nil {
				t.Error("an unknown term did not panic")
			}
		}()
		Context("nothing")
	}()
	for u, want := range map[string]int{ActivityStreams: 149, SecurityV1: 43} {
		doc, err := embeddedContexts().options.DocumentLoader.LoadDocument(u)
		assert.NoError(t, err)
		if got := len(doc.Document.(map[string]any)["@context"].(map[string]any)); got != want {
			t.Errorf("%s has %d terms, want %d", u, got, want)
		}
	}
}

// TestConcurrentUse checks that parsed contexts can be shared between goroutines.
func TestConcurrentUse(t *testing.T) {
	good := sign(t, cacheFile)
	other := sign(t, mastodon)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for _, doc := range [][]byte{good, other} {
				if err := verify(doc); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

func FuzzVerify(f *testing.F) {
	signature := `,"signature":{"type":"RsaSignature2017","creator":"` + creator + `","created":"2026-11-23T15:58:11Z","signatureValue":"AAAA"}}`
	for _, doc := range []string{cacheFile, mastodon, withProof, `{"@context":"` + ActivityStreams + `","type":"Note","contentMap":{"en":null}}`} {
		f.Add([]byte(strings.TrimSuffix(doc, "}") + signature))
	}
	public := &key().PublicKey
	f.Fuzz(func(t *testing.T, text []byte) {
		d, err := Read(text)
		if err != nil {
			return
		}
		switch err := d.Verify(public, 0); {
		case err == nil:
			t.Fatalf("%s verifies", text)
		case !errors.Is(err, ErrSignature) && !errors.Is(err, ErrContext) && !errors.Is(err, ErrUndefined) && !errors.Is(err, ErrTooLarge) &&
			!errors.Is(err, ErrMalformed), strings.Contains(err.Error(), "panicked"):
			t.Fatalf("%s: %v", text, err)
		}
	})
}

func BenchmarkVerify(b *testing.B) {
	for name, doc := range map[string]string{"CacheFile": cacheFile, "Note": mastodon} {
		text := sign(b, doc)
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				assert.NoError(b, verify(text))
			}
		})
	}
}

func BenchmarkSign(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		_, err := Sign(json.RawMessage(cacheFile), creator, key(), now)
		assert.NoError(b, err)
	}
}
