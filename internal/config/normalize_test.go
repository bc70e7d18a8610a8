package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestEquivalentSpellings(t *testing.T) {
	for typed, clean := range map[string]string{
		"data: ~/shoal": "data: /home/user/shoal",
		"public_url: https://Live.example.test:443/":  "public_url: https://live.example.test",
		"public_url: http://[::1]:80":                 "public_url: http://[::1]",
		"public_url: https://Bühne.example.test:8443": "public_url: https://xn--bhne-0ra.example.test:8443",
		"tls.hosts: [bühne.example.test]":             "tls: {hosts: [xn--bhne-0ra.example.test]}",
		`ingest.max_bit_rate: "20000000"`:             "ingest: {max_bit_rate: 20000000}",
		"ingest.max_bit_rate: 20000000":               "ingest: {max_bit_rate: 20000000}",
		"log.level: warn\nlog: {format: json}":        "log: {level: warn, format: json}",
		`lives: [{name: a, key: " secret\r\n"}]`:      "lives: [{name: a, key: secret}]",
		`root_password: " two words \n"`:              `root_password: " two words "`,
	} {
		var got []*Config
		for _, text := range []string{typed, clean} {
			c, _, err := Load([]string{"--config", write(t, text)}, []string{"HOME=/home/user", "SHOAL_LISTEN_MAX_CONNECTIONS=5\r"})
			if err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			c.origins, c.file, c.hostWithPort = nil, "", ""
			got = append(got, c)
		}
		if !reflect.DeepEqual(got[0], got[1]) {
			t.Errorf("%s:\n got %+v\nwant %+v", typed, got[0], got[1])
		}
	}
}

func TestUnusableSpellings(t *testing.T) {
	for text, want := range map[string]string{
		"data: ~/shoal":                        "HOME is not set",
		"data: ~other/shoal":                   "~user is not supported",
		"public_url: https://ü_.example.test":  "international hostname",
		"public_url: https://a:b@example.test": "username or password",
		"log.level: warn\nlog: {level: info}":  ":2: log.level is a duplicate",
		"log:\n\tlevel: warn":                  "line 2 is indented with a tab",
		"http:\u00a0x\nrtmp: y":                "line 1 has a non-breaking space",
		"log.levle: warn":                      "did you mean log.level?",
		"\ncluster.name: caf\xe9 1\n":          ":2: unsupported text encoding",
	} {
		if _, _, err := Load([]string{"--config", write(t, text)}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestExistingTildeDirectoryIsKept(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	assert.NoError(t, os.MkdirAll("~/shoal", 0o700))
	c, _, err := Load([]string{"--data=~/shoal"}, []string{"HOME=/home/user"})
	assert.NoError(t, err)
	if c.Data != filepath.Join(dir, "~/shoal") || len(c.Warnings()) != 1 {
		t.Errorf("data is %s, with warnings %q", c.Data, c.Warnings())
	}
}
