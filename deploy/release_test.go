package deploy

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// useNewKey generates a signing key and puts it in the environment.
func useNewKey(t *testing.T) (key, certificate string) {
	testenv.Program(t, "openssl")
	dir := t.TempDir()
	key, certificate = filepath.Join(dir, "key"), filepath.Join(dir, "certificate")
	run(t, "../firmware/image/key.sh", key, certificate)
	t.Setenv("UPDATE_KEY", key)
	t.Setenv("UPDATE_CERT", certificate)
	return key, certificate
}

func TestReleaseSettings(t *testing.T) {
	otherKey, _ := useNewKey(t)
	useNewKey(t)
	t.Setenv("CONTACT", "source@example.org")
	for _, tc := range []struct{ command, setting, want string }{
		{"release/check.sh", "UPDATE_KEY=", "set UPDATE_KEY and UPDATE_CERT"},
		{"release/check.sh", "UPDATE_CERT=../build/release/update.crt", "out of build/release"},
		{"release/check.sh", "UPDATE_KEY=missing", "cannot read the key"},
		{"release/check.sh", "UPDATE_KEY=" + otherKey, "is not the certificate of"},
		{"release/check.sh", "CONTACT=", "set CONTACT"},
		{"release/check.sh", "DOWNLOAD_URL=example.org/shoal", "DOWNLOAD_URL must be"},
		{"../internal/tools/build.sh here " + os.DevNull, "SOURCE_URL=https://example.org/a b", "SOURCE_URL must be"},
		{"../internal/tools/build.sh here " + os.DevNull, "UPDATE_URL=https://me:secret@example.org/", "UPDATE_URL must be"},
		{"../.ci/release pakages", "CI=true", `unknown section "pakages"`},
	} {
		words := strings.Fields(tc.command)
		cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
		cmd.Env = append(os.Environ(), tc.setting)
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), tc.want) {
			t.Errorf("%s %s: got %v, %q; want a failure with %q", tc.setting, tc.command, err, out, tc.want)
		}
	}
}

func TestFinishRelease(t *testing.T) {
	testenv.Program(t, "node")
	useNewKey(t)
	t.Setenv("CONTACT", "source@example.org")
	t.Setenv("DOWNLOAD_URL", "https://example.org/1.0/")
	t.Setenv("UPDATE_URL", "https://example.org/latest/shoal-{board}.raucb")
	dir := t.TempDir()
	boards := []string{"pi", "pi5"}
	content := func(board string) []byte { return []byte(strings.Repeat(board, 1000)) }
	for _, board := range boards {
		name := filepath.Join(dir, "shoal-"+board+"-1.0")
		for _, extension := range []string{".img", ".raucb"} {
			assert.NoError(t, os.WriteFile(name+extension, content(board), 0o600))
		}
		run(t, "xz", name+".img")
	}
	run(t, "release/check.sh")
	run(t, "release/finish.sh", "1.0", dir)

	// These are the commands in docs/install.md.
	t.Chdir(dir)
	verified := run(t, "bash", "-ec", `openssl dgst -sha256 -verify <(openssl x509 -in update.crt -pubkey -noout) -signature SHA256SUMS.sig SHA256SUMS
		sha256sum --check --ignore-missing SHA256SUMS`)
	for _, name := range []string{"os_list.json", "shoal.svg", "shoal-pi-1.0.img.xz", "shoal-pi5.raucb", "update.json"} {
		if !strings.Contains(verified, "\n"+name+": OK\n") {
			t.Errorf("%s is not verified:\n%s", name, verified)
		}
	}

	var list struct {
		Imager struct{ Devices []struct{ Tags []string } }
		OS     []struct {
			Name, Description, Icon, URL string
			Size                         int    `json:"extract_size"`
			SHA256                       string `json:"extract_sha256"`
			DownloadSize                 int64  `json:"image_download_size"`
			Date                         string `json:"release_date"`
			Devices                      []string
		} `json:"os_list"`
	}
	text, _ := os.ReadFile("os_list.json")
	if err := json.Unmarshal(text, &list); err != nil || len(list.OS) != len(boards) {
		t.Fatalf("OS list: %v\n%s", err, text)
	}
	var tags []string
	for i, image := range list.OS {
		want, file := content(boards[i]), "shoal-"+boards[i]+"-1.0.img.xz"
		info, err := os.Stat(file)
		assert.NoError(t, err)
		if _, err := time.Parse(time.DateOnly, image.Date); err != nil || image.Name == "" || image.Description == "" ||
			image.URL != "https://example.org/1.0/"+file || image.Icon != "https://example.org/1.0/shoal.svg" ||
			image.Size != len(want) || image.SHA256 != fmt.Sprintf("%x", sha256.Sum256(want)) || image.DownloadSize != info.Size() {
			t.Errorf("wrong entry for %s: %+v", file, image)
		}
		tags = append(tags, image.Devices...)
	}
	for _, device := range list.Imager.Devices {
		if !slices.Contains(tags, device.Tags[0]) {
			t.Errorf("no image has the tag %s", device.Tags[0])
		}
	}
}
