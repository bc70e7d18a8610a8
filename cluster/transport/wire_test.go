package transport

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestHello(t *testing.T) {
	for name, c := range map[string]struct {
		h     hello
		agree uint64
	}{
		"the same":    {hello{1, 1, 7, 99}, 1},
		"newer too":   {hello{1, 5, 0, 1 << 63}, WireMax},
		"only newer":  {hello{WireMax + 1, 5, 1 << 40, 0}, 0},
		"largest gen": {hello{1, 1, 1<<64 - 1, 5}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			kind, body, err := readFrame(bufio.NewReader(bytes.NewReader(c.h.append(nil))))
			if err != nil || kind != frameHello {
				t.Fatal(kind, err)
			}
			got, err := parseHello(append(body, "what a later version adds"...))
			if err != nil || got != c.h {
				t.Fatalf("%+v %v, want %+v", got, err, c.h)
			}
			if got.commonVersion() != c.agree {
				t.Errorf("version %d, want %d", got.commonVersion(), c.agree)
			}
		})
	}
}

func TestHelloRefused(t *testing.T) {
	good := hello{1, 1, 300, 5}.append(nil)[2:]
	for n := range len(good) {
		if _, err := parseHello(good[:n]); err == nil {
			t.Errorf("accepted %d of %d bytes", n, len(good))
		}
	}
	for name, h := range map[string]hello{"no version": {0, 1, 1, 1}, "reversed range": {3, 2, 1, 1}} {
		if _, err := parseHello(h.append(nil)[2:]); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func TestFrames(t *testing.T) {
	for name, c := range map[string]struct {
		in   string
		kind byte
		body string
		ok   bool
	}{
		"beat":             {"\x01rest", frameHeartbeat, "", true},
		"soft":             {"\x02\x03abcrest", frameSoftState, "abc", true},
		"soft, nothing":    {"\x02\x00", frameSoftState, "", true},
		"unknown":          {"\x7f\x01a", 0x7f, "a", true},
		"nothing":          {"", 0, "", false},
		"cut in the size":  {"\x02", 0, "", false},
		"cut in the body":  {"\x02\x03ab", 0, "", false},
		"soft too large":   {"\x02\x81\x40" + strings.Repeat("a", MaxSoft+1), 0, "", false},
		"soft, largest":    {"\x02\x80\x40" + strings.Repeat("a", MaxSoft), frameSoftState, strings.Repeat("a", MaxSoft), true},
		"hello too large":  {"\x03\x81\x02" + strings.Repeat("a", 257), 0, "", false},
		"size of 2^64 - 1": {"\x02\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", 0, "", false},
		"size without end": {"\x02" + strings.Repeat("\xff", 20), 0, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			kind, body, err := readFrame(bufio.NewReader(strings.NewReader(c.in)))
			if (err == nil) != c.ok {
				t.Fatal(err)
			}
			if c.ok && (kind != c.kind || string(body) != c.body) {
				t.Errorf("%d %q", kind, body)
			}
		})
	}
}

func TestService(t *testing.T) {
	for _, name := range []string{"a", strings.Repeat("b", 64)} {
		head, err := appendService(nil, name)
		assert.NoError(t, err)
		r := strings.NewReader(string(head) + "rest")
		got, err := readService(r)
		rest, _ := io.ReadAll(r)
		if err != nil || got != name || string(rest) != "rest" {
			t.Errorf("%q %v, then %q", got, err, rest)
		}
	}
	for _, name := range []string{"", strings.Repeat("b", 65)} {
		if _, err := appendService(nil, name); err == nil {
			t.Errorf("accepted a name of %d bytes", len(name))
		}
	}
	for _, in := range []string{"", "\x00", "\x03ab", "\x41" + strings.Repeat("a", 65), "\xff"} {
		if _, err := readService(strings.NewReader(in)); err == nil {
			t.Errorf("accepted %q", in)
		}
	}
}

func FuzzHello(f *testing.F) {
	f.Add(hello{1, 1, 7, 99}.append(nil)[2:])
	f.Add([]byte{0, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := parseHello(b)
		if err != nil {
			return
		}
		again, err := parseHello(h.append(nil)[2:])
		if err != nil || again != h {
			t.Errorf("%+v became %+v: %v", h, again, err)
		}
		if v := h.commonVersion(); v != 0 && (v < h.wireMin || v > h.wireMax || v < WireMin || v > WireMax) {
			t.Errorf("agreed on %d with %+v", v, h)
		}
	})
}

func FuzzFrame(f *testing.F) {
	f.Add([]byte("\x01\x02\x03abc"))
	f.Add(hello{1, 1, 7, 99}.append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bufio.NewReader(bytes.NewReader(b))
		left := len(b)
		for {
			_, body, err := readFrame(r)
			if err != nil {
				return
			}
			if left -= 1 + len(body); left < 0 || len(body) > MaxSoft {
				t.Fatalf("%d bytes of body out of %d", len(body), len(b))
			}
		}
	})
}

func FuzzService(f *testing.F) {
	f.Add([]byte("\x04echo"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bytes.NewReader(b)
		name, err := readService(r)
		if err != nil {
			return
		}
		head, err := appendService(nil, name)
		if err != nil || !bytes.HasPrefix(b, head) || r.Len() != len(b)-len(head) {
			t.Errorf("%q became %q: %v", b, head, err)
		}
	})
}
