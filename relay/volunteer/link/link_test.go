package link

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/relay/mesh/wire"
)

const streamID = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"

func TestInvitation(t *testing.T) {
	want := Invitation{NewSecret(), NewSecret().ID(), []string{"live.example.org:4433", "[2001:db8::1]:4433"}}
	text := want.String()
	for _, pasted := range []string{text, " " + strings.ToLower(text[:70]) + "\r\n" + text[70:] + "\n"} {
		if got, err := ParseInvitation(pasted); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v", pasted, got, err)
		}
	}
	for n := len(invitationPrefix); n < len(text)-1; n++ { // the last character has spare bits
		other := map[bool]string{false: "A", true: "B"}[text[n] == 'A']
		for _, damaged := range []string{text[:n], text[:n] + other + text[n+1:]} {
			if _, err := ParseInvitation(damaged); !errors.Is(err, ErrIncomplete) {
				t.Errorf("%q: %v", damaged, err)
			}
		}
	}
	if _, err := ParseInvitation("SHOAL1-AAAA-BBBB-CCCC"); !errors.Is(err, ErrNotInvitation) {
		t.Errorf("a join token: %v", err)
	}
}

func FuzzParseInvitation(f *testing.F) {
	f.Add(Invitation{make(Secret, secretSize), Secret("x").ID(), []string{"a:1"}}.String())
	f.Fuzz(func(t *testing.T, text string) {
		if i, err := ParseInvitation(text); err == nil {
			if again, err := ParseInvitation(i.String()); err != nil || !reflect.DeepEqual(i, again) || len(i.Addresses) == 0 {
				t.Errorf("%+v became %+v, %v", i, again, err)
			}
		}
	})
}

func TestParseReport(t *testing.T) {
	for fields, want := range map[string]string{
		`"future":1`: "", `"version":"a\nb"`: "version", `"dialed":"x y:1"`: "address", `"places":[{"stream":"x"}]`: "stream",
		`"uploadLimit":0`: "range", `"swarms":9`: "range", `"localBytes":-1`: "range", `"swarms":"x"`: "JSON",
	} {
		_, err := ParseReport([]byte(`{"version":"1","uploadLimit":1000000,"dialed":"a:1",` + fields + `}`))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", fields, err, want)
		}
	}
}

// fuzzMessage checks that a valid message stays valid when it is sent on.
func fuzzMessage[T any](f *testing.F, parse func([]byte) (T, error), seed string) {
	_, err := parse([]byte(seed))
	assert.NoError(f, err)
	f.Add([]byte(seed))
	f.Fuzz(func(t *testing.T, line []byte) {
		if message, err := parse(line); err == nil {
			encoded, _ := json.Marshal(message)
			if _, err := parse(encoded); err != nil {
				t.Errorf("%s: %v", encoded, err)
			}
		}
	})
}

func FuzzParseReport(f *testing.F) {
	fuzzMessage(f, ParseReport, `{"version":"1","uploadLimit":1000000,"dialed":"a:1","places":[{"stream":"7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11","slots":2}],"failed":["b"],"swarms":1}`)
}

func FuzzParseDirective(f *testing.F) {
	fuzzMessage(f, ParseDirective, `{"node":"n","nodes":[{"id":"n","addresses":["a:1"]}],"streams":[{"id":"`+streamID+`","parent":{"id":"r"}}]}`)
}

func FuzzParseJoin(f *testing.F) {
	fuzzMessage(f, ParseJoin, `{"stream":"`+streamID+`","rendition":"main"}`)
}

func TestSlots(t *testing.T) {
	for _, tc := range []struct {
		budget        int64
		bitRate, want int
	}{{10e6, 2e6, 13}, {1e6, 4e6, 0}, {1e10, 1e5, wire.MaxSwarmSlots}, {1e9, 2e6, 1304}, {1e6, 0, 0}} {
		if got := Slots(tc.budget, tc.bitRate); got != tc.want {
			t.Errorf("%+v: got %d", tc, got)
		}
	}
}
