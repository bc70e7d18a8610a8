package wire

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestVectors(t *testing.T) {
	var vectors struct {
		Frames []struct {
			Hex string
			Frame
		}
		Malformed []string
		Hashes    map[string]string
		Patches   []struct {
			Old, Lines []string
			Patch      Patch
		}
	}
	data, err := os.ReadFile("../testdata/wire.json")
	assert.NoError(t, err)
	assert.NoError(t, json.Unmarshal(data, &vectors))
	for _, v := range vectors.Frames {
		b := v.Encode()
		if got, err := ParseFrame(b); err != nil || hex.EncodeToString(b) != v.Hex || !reflect.DeepEqual(got, v.Frame) {
			t.Errorf("%s: encoded as %x and parsed as %+v, %v", v.Hex, b, got, err)
		}
	}
	for _, text := range vectors.Malformed {
		b, _ := hex.DecodeString(text)
		if _, err := ParseFrame(b); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
	for text, want := range vectors.Hashes {
		if got := Hash([]byte(text)); got != want {
			t.Errorf("Hash(%q) = %s, want %s", text, got, want)
		}
	}
	for _, v := range vectors.Patches {
		if got := Diff(v.Old, v.Lines); fmt.Sprint(got) != fmt.Sprint(v.Patch) {
			t.Errorf("Diff(%q, %q) = %v, want %v", v.Old, v.Lines, got, v.Patch)
		}
	}
}

func FuzzParseFrame(f *testing.F) {
	f.Add(Split(1, []byte("part"))[0])
	f.Add(Frame{Kind: Pull}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		frame, err := ParseFrame(b)
		if err == nil && (!bytes.Equal(frame.Encode(), b) || frame.Kind == Data && frame.Index >= Fragments(frame.Size)) {
			t.Errorf("accepted %+v", frame)
		}
	})
}

func FuzzParseRequest(f *testing.F) {
	f.Add(`{"report":{"slots":3,"received":1}}`)
	f.Add(`{"drop":{"peer":1,"reason":"flood"}}`)
	f.Add(`{"signal":{"peer":1,"sdp":"v=0\nm=application 9"},"drop":null}`)
	f.Fuzz(func(t *testing.T, text string) {
		r, err := ParseRequest([]byte(text))
		if err != nil {
			return
		}
		var fields map[string]any
		if data, _ := json.Marshal(r); json.Unmarshal(data, &fields) != nil || len(fields) != 1 {
			t.Errorf("accepted %s", data)
		}
	})
}
