package narrow

import (
	"encoding/json"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

type target struct {
	ID     string `json:"id" narrow:"id"`
	URL    string `json:"url,omitempty" narrow:"grant,off=paused"`
	Paused bool   `json:"paused,omitempty" narrow:"prefer=true"`
}

type speaker struct {
	Code string `json:"code" narrow:"id"`
	Key  string `json:"key,omitempty" narrow:"grant,renew"`
}

type example struct {
	Gain     int       `json:"gain,omitempty" narrow:"none"`
	Share    string    `json:"share,omitempty" narrow:"prefer=off<local"`
	Delay    int       `json:"delay,omitempty" narrow:"higher"`
	Rewind   int       `json:"rewind,omitempty" narrow:"lower"`
	Title    string    `json:"title,omitempty" narrow:"title"`
	Playlist string    `json:"playlist,omitempty" narrow:"clear"`
	Tags     []string  `json:"tags,omitempty" narrow:"fewer"`
	Except   []string  `json:"except,omitempty" narrow:"more"`
	Blocked  string    `json:"blocked,omitempty" narrow:"lines"`
	Consent  *struct{} `json:"consent,omitempty" narrow:"fewer"`
	Targets  []target  `json:"targets,omitempty" narrow:"fewer"`
	Speakers []speaker `json:"speakers,omitempty" narrow:"fewer"`
}

// normalize returns JSON as an example encodes it.
func normalize(t *testing.T, text string) string {
	var e example
	assert.NoError(t, json.Unmarshal([]byte(text), &e))
	encoded, err := json.Marshal(e)
	assert.NoError(t, err)
	return string(encoded)
}

func TestMerge(t *testing.T) {
	rules := RulesOf[example]()
	assert.NoError(t, rules.Err())
	for _, tt := range []struct{ old, edited, other, want string }{
		{`{"gain":1}`, `{"gain":2}`, `{"gain":3}`, `{"gain":3}`},
		{`{"share":"on"}`, `{"share":"off"}`, `{"share":"local"}`, `{"share":"off"}`},
		{`{"share":"on"}`, `{"share":"local"}`, `{"share":"on"}`, `{"share":"local"}`},
		{`{"share":"on"}`, `{"share":"local"}`, `{"share":"off"}`, `{"share":"off"}`},
		{`{"share":"off"}`, `{"share":"on"}`, `{"share":"off"}`, `{"share":"off"}`},
		{`{"delay":30}`, `{"delay":60}`, `{"delay":40}`, `{"delay":60}`},
		{`{"delay":30}`, `{"delay":60}`, `{"delay":90}`, `{"delay":90}`},
		{`{"rewind":60}`, `{}`, `{"rewind":90}`, `{}`},
		{`{"title":"Ann and Bob"}`, `{"title":"Only Bob today"}`, `{"title":"Ann and Bob, live"}`, `{"title":"Bob, live"}`},
		{`{"playlist":"a"}`, `{"playlist":"b"}`, `{"playlist":"a"}`, `{}`},
		{`{"playlist":"a"}`, `{"playlist":"b"}`, `{"playlist":"c"}`, `{"playlist":"c"}`},
		{`{"tags":["a","b"]}`, `{"tags":["b","c"]}`, `{"tags":["a","b","d"]}`, `{"tags":["b","d"]}`},
		{`{}`, `{"except":["a"]}`, `{"except":["b"]}`, `{"except":["b","a"]}`},
		{`{"consent":{}}`, `{}`, `{"consent":{}}`, `{}`},
		{`{"targets":[{"id":"a"}]}`, `{}`, `{"targets":[{"id":"a"},{"id":"b"}]}`, `{"targets":[{"id":"a","paused":true},{"id":"b"}]}`},
		{`{"speakers":[{"code":"fr"}]}`, `{}`, `{"speakers":[{"code":"fr"},{"code":"de"}]}`, `{"speakers":[{"code":"de"}]}`},
		{`{"speakers":[{"key":"a"}]}`, `{"speakers":[{"key":"b"}]}`, `{"speakers":[{"key":"a"}]}`, `{"speakers":[{"key":"random"}]}`},
	} {
		// The steps reach the cluster as JSON.
		encoded, err := json.Marshal(rules.Withdrawn(normalize(t, tt.old), normalize(t, tt.edited), func() string { return "random" }))
		assert.NoError(t, err)
		var steps []Step
		assert.NoError(t, json.Unmarshal(encoded, &steps))
		got, err := Apply(normalize(t, tt.other), steps)
		assert.NoError(t, err)
		if normalize(t, got) != normalize(t, tt.want) {
			t.Errorf("%s to %s, merged with %s: got %s, want %s", tt.old, tt.edited, tt.other, got, tt.want)
		}
	}
}

func TestRestore(t *testing.T) {
	rules := RulesOf[example]()
	const (
		older = `{"gain":1,"share":"local","delay":30,"title":"Ann","blocked":"a",
			"targets":[{"id":"a","url":"secret"},{"id":"b","url":"secret"}],"speakers":[{"code":"fr","key":"secret"}]}`
		newer   = `{"gain":2,"share":"on","delay":60,"title":"Guest","blocked":"b","targets":[{"id":"a","url":"secret","paused":true}]}`
		ordered = `{"gain":1,"share":"local","delay":60,"blocked":"a\nb\n",
			"targets":[{"id":"a","url":"secret","paused":true},{"id":"b","url":"secret"}],`
	)
	for _, value := range []string{older, newer} {
		summary, err := rules.Summary(value)
		assert.NoError(t, err)
		if strings.Contains(string(summary), "secret") {
			t.Errorf("the summary has a grant: %s", summary)
		}
	}
	summary, err := rules.Summary(newer)
	assert.NoError(t, err)
	for isFormer, want := range map[bool]string{
		true:  ordered + `"title":"Guest"}`,
		false: ordered + `"title":"Ann","speakers":[{"code":"fr","key":"secret"}]}`,
	} {
		got, err := rules.Restore(older, summary, isFormer)
		assert.NoError(t, err)
		if normalize(t, got) != normalize(t, want) {
			t.Errorf("isFormer %v: got %s, want %s", isFormer, got, want)
		}
	}
}

func TestInvalidDeclarations(t *testing.T) {
	type untagged struct{ Public bool }
	for want, rules := range map[string]*Rules{
		"untagged.Public: no": RulesOf[untagged](),
		`Public: no "narrow"`: RulesOf[struct{ Nested untagged }](),
		"must say what an edit withdraws": RulesOf[struct {
			Key string `narrow:"grant"`
		}](),
		"is unknown": RulesOf[struct {
			Key string `narrow:"typo"`
		}](),
		"does not suit": RulesOf[struct {
			Name string `narrow:"higher"`
		}](),
		"no boolean": RulesOf[struct {
			URL string `narrow:"grant,off=paused"`
		}](),
		`tagged "id"`: RulesOf[struct {
			Items []example `narrow:"fewer"`
		}](),
	} {
		if err := rules.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", rules.Type(), err, want)
		}
	}
}

func TestTextEdit(t *testing.T) {
	for _, tt := range []struct {
		edit          TextEdit
		current, want string
	}{
		{TextEdit{Old: "With Ann. At noon.", New: "With a very special guest. At noon."}, "With Ann. At noon. Free!", "At noon. Free!"},
		{TextEdit{Old: "With Ann.", New: "With a guest."}, "Welcome! Today with ANN and Bob.\nFree", "Welcome! Free"},
		{TextEdit{Old: "At noon.", New: "At noon. Free."}, "At one.", "At one."},
		{TextEdit{Old: "With Ann.", New: ""}, "With Anne.", ""},
		{TextEdit{Old: "Bob Lee, Ann Lee", New: "Bob Lee", IsTitle: true}, "Bob Lee, Ann Lee", "Bob Lee"},
		{TextEdit{Old: "田中さんの講演", New: "講演", IsTitle: true}, "田中さんの特別講演", "特別講演"},
	} {
		if got := tt.edit.Withdraw(tt.current); got != tt.want {
			t.Errorf("%+v on %q: got %q, want %q", tt.edit, tt.current, got, tt.want)
		}
	}
}

func FuzzTextEdit(f *testing.F) {
	f.Add("With Ann. At noon.", "At noon.", "With Ann and Bob. At noon.", false)
	f.Fuzz(func(t *testing.T, old, edited, current string, isTitle bool) {
		if got := (TextEdit{Old: old, New: edited, IsTitle: isTitle}).Withdraw(current); len(got) > len(current) {
			t.Errorf("%q has grown to %q", current, got)
		}
	})
}
