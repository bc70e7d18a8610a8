package updatecheck

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/updatetest"
)

func TestFetch(t *testing.T) {
	signer, dir := updatetest.NewSigner(t), t.TempDir()
	signer.Publish(dir, "2.0", "### Fixes\n\n- **Break** is [faster](docs/upgrade.md) <b>", []byte("bundle"))
	// Like GitHub, the server redirects. It also tries to set a cookie.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Referer") // the redirected URL
		const want = "map[Accept-Encoding:[gzip] Connection:[close] User-Agent:[Shoal]]"
		if got := fmt.Sprint(r.Header); r.URL.RawQuery != "" || got != want && got != strings.Replace(want, "Connection:[close] ", "", 1) {
			t.Errorf("the request for %s has the headers %s", r.URL, got)
		}
		w.Header().Set("Set-Cookie", "id=1; Path=/")
		if name, ok := strings.CutPrefix(r.URL.Path, "/latest"); ok {
			http.Redirect(w, r, name, http.StatusFound)
			return
		}
		http.FileServer(http.Dir(dir)).ServeHTTP(w, r)
	}))
	defer server.Close()
	address := server.URL + "/latest/shoal-{board}.raucb"
	otherKeyring := updatetest.NewSigner(t).Keyring()
	source := NewSource(address, append(otherKeyring, signer.Keyring()...))

	m, err := source.Fetch(t.Context())
	assert.NoError(t, err)
	const changelog = "Fixes\n\n- Break is faster <b>\n\nVersion 0.1\n\nOld news"
	if m.Version != "2.0" || m.Changelog != changelog || len(m.Bundles["pi"].SHA256) != 64 {
		t.Errorf("got %+v", m)
	}
	if _, err := NewSource(address, otherKeyring).Fetch(t.Context()); !errors.Is(err, errSignature) {
		t.Errorf("with another key: got %v", err)
	}
	if NewSource("", signer.Keyring()) != nil || NewSource(address, nil) != nil {
		t.Error("a source needs an address and a key")
	}

	file := filepath.Join(dir, manifestName)
	signed, err := os.ReadFile(file)
	assert.NoError(t, err)
	for want, content := range map[string][]byte{
		"not signed":  bytes.Replace(signed, []byte("2.0"), []byte("3.0"), 1),
		"larger than": make([]byte, maxFileBytes+1),
	} {
		assert.NoError(t, os.WriteFile(file, content, 0o600))
		if _, err := source.Fetch(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	signer.Publish(dir, "2.1", strings.Repeat("界\n", maxFileBytes), nil)
	if _, err := source.Fetch(t.Context()); err != nil {
		t.Errorf("with a long changelog: %v", err)
	}
	assert.NoError(t, os.Remove(file+".sig"))
	if _, err := source.Fetch(t.Context()); err == nil || !strings.Contains(err.Error(), "404") {
		t.Errorf("without a signature: got %v", err)
	}
}

func FuzzParseManifest(f *testing.F) {
	f.Add([]byte(`{"version":"1.0","changelog":"x","bundles":{"pi":{"sha256":"00"}}}`))
	f.Add([]byte(`{"version":"1.0\n"}`))
	f.Add([]byte(`null`))
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := parseManifest(text)
		// The version goes into the subject of an email, and into an alert's key.
		if err == nil && (m.Version == "" || len(m.Version) > 64 || strings.ContainsAny(m.Version, " \r\n/<")) {
			t.Errorf("accepted the version %q", m.Version)
		}
	})
}
