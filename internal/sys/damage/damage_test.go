package damage

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestEveryFlippedBitIsDetected(t *testing.T) {
	for _, content := range []string{`{"port":1935}`, "-----BEGIN KEY-----\nAAAA\n-----END KEY-----\n"} {
		path := filepath.Join(t.TempDir(), "file")
		assert.NoError(t, WriteFile(path, []byte(content)))
		b, err := os.ReadFile(path)
		assert.NoError(t, err)
		if !Intact(b) || !Intact([]byte(content)) {
			t.Errorf("%q is not intact", content)
		}
		for bit := range 8 * len(content) {
			flipped := bytes.Clone(b)
			if flipped[bit/8] ^= 1 << (bit % 8); Intact(flipped) {
				t.Errorf("%q is intact", flipped)
			}
		}
	}
}

func TestRepairFile(t *testing.T) {
	const unchanged, missing = "unchanged", "missing"
	for name, tt := range map[string]struct {
		file        File
		main, spare string
		want        string
		repairs     int
		fails       bool
	}{
		"intact":          {main: unchanged, spare: unchanged, want: "[1]"},
		"empty":           {main: "", spare: unchanged, want: "[1]", repairs: 1},
		"damaged spare":   {main: unchanged, spare: "\x00", want: "[1]", repairs: 1},
		"earlier release": {main: "[2]", spare: unchanged, want: "[2]"},
		"deleted":         {main: missing, spare: unchanged},
		"lost":            {file: File{Permanent: true}, main: missing, spare: unchanged, want: "[1]", repairs: 1},
		"expendable":      {file: File{Expendable: true}, main: "x", spare: "x", repairs: 1},
		"both damaged":    {main: "x", spare: "x", want: "x", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			tt.file.Name = "file.json"
			path := filepath.Join(dir, tt.file.Name)
			assert.NoError(t, WriteFile(path, []byte("[1]")))
			files := map[string]string{path: tt.main, path + SpareSuffix: tt.spare}
			for path, content := range files {
				if content == missing {
					assert.NoError(t, os.Remove(path))
				} else if content != unchanged {
					assert.NoError(t, os.WriteFile(path, []byte(content), 0o600))
				}
			}
			if _, fails := errors.AsType[*Error](tt.file.Repair(dir)); fails != tt.fails {
				t.Errorf("fails = %v", fails)
			}
			for path := range files {
				before, err := os.Stat(path)
				_ = tt.file.Repair(dir)
				if after, _ := os.Stat(path); err == nil && !os.SameFile(before, after) {
					t.Errorf("a second check rewrote %s", path)
				}
				if got, _ := os.ReadFile(path); strings.TrimSpace(string(got)) != tt.want {
					t.Errorf("%s has %q, want %q", path, got, tt.want)
				}
			}
			if got := Repairs(dir); len(got) != tt.repairs {
				t.Errorf("repairs = %+v, want %d", got, tt.repairs)
			}
		})
	}
}

func TestKeptFilesAndHistoryAreBounded(t *testing.T) {
	dir := t.TempDir()
	keep := func(size int64) (count int) {
		path := filepath.Join(dir, "file")
		assert.NoError(t, errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, size)))
		kept := Keep(dir, path)
		_, err := os.Stat(filepath.Join(dir, kept, "file"))
		assert.NoError(t, errors.Join(err, os.Remove(path), Record(dir, Repair{Kept: kept})))
		entries, _ := os.ReadDir(filepath.Join(dir, keptDir))
		return len(entries)
	}
	for i := range maxHistory {
		if got := keep(1); got != min(i+1, maxKept) {
			t.Errorf("%d repairs left %d directories", i+1, got)
		}
	}
	if got := keep(maxKeptBytes + 1); got != 1 {
		t.Errorf("a large file left %d directories, want 1", got)
	}
	if all := Repairs(dir); len(all) != maxHistory || all[0].Number != 2 {
		t.Errorf("history = %+v", all)
	}
}
