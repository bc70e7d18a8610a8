package deploy

import (
	"os"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}

func TestSite(t *testing.T) {
	for _, program := range []string{"gpg", "gpgv", "dpkg-scanpackages", "node", "xz"} {
		testenv.Program(t, program)
	}
	if _, err := os.Stat("../internal/web/node_modules"); err != nil && os.Getenv("CI") != "true" {
		t.Skip("run make deps-npm")
	}
	useNewKey(t)
	t.Setenv("CONTACT", "source@example.org")
	t.Setenv("WORK", t.TempDir())
	t.Setenv("DEB", buildDeb(t, "/bin/true", "0.5.0"))
	t.Setenv("URL", "https://example.org/shoal/")
	t.Setenv("UPDATE_URL", "https://example.org/shoal/download/shoal-{board}.raucb")
	out := run(t, "bash", "-ec", `release/keys.sh "$WORK"
		export APT_KEY=$WORK/apt.key GNUPGHOME=$WORK
		release=$(dirname "$DEB")
		touch "$release"/shoal-{pi,pi5}-0.5.0.{img,raucb}
		xz "$release"/*.img
		release/finish.sh 0.5.0 "$release"
		DOWNLOAD_URL= GITHUB_REPOSITORY= site/build.sh 0.5.0 "$release" "$WORK/site"
		DOWNLOAD_URL=https://files.example.org GITHUB_REPOSITORY=Example/Shoal site/build.sh 0.5.0 "$release" "$WORK/small"
		cd "$WORK/site"
		test ! -e ../small/download
		grep -oP 'href="\K[^"#]+' index.html | sed "s,^$URL,," | xargs ls -d manual/index.html
		sed -n 's/^ \.\?//p' apt/shoal.sources | gpg --dearmor >../public.gpg
		gpgv --keyring ../public.gpg apt/InRelease
		grep "$(sha256sum apt/Packages | cut -c -64)" apt/InRelease
		grep "$(sha256sum "$DEB" | cut -c -64)" apt/Packages
		openssl dgst -sha256 -prverify "$UPDATE_KEY" -signature download/update.json.sig download/update.json
		grep "$(sha256sum download/shoal-pi5.raucb | cut -c -64)" download/update.json
		cat os_list.json download/update.json ../small/os_list.json index.html ../small/index.html`)
	wantAll(t, out, "https://example.org/shoal/download/shoal-pi-0.5.0.img.xz",
		`"pi5": {`, "https://files.example.org/shoal-pi-0.5.0.img.xz",
		"-fsSLO https://example.org/shoal/download/shoal-container.tar", "podman pull ghcr.io/example/shoal:0.5.0")
	if strings.Contains(out, `"changelog": ""`) {
		t.Error("the manifest has no changelog")
	}
}

func TestGitHubScripts(t *testing.T) {
	testenv.Program(t, "gpg")
	testenv.Program(t, "openssl")
	dir := t.TempDir()
	const recorder = `#!/bin/sh
echo "$*" >&2
case $* in
"secret list"*) cat "$0.secrets" 2>/dev/null || true ;;
"secret set"*) grep -q BEGIN && echo "$3" >>"$0.secrets" ;;
*POST*/pages*) touch "$0.pages" ;;
*/pages) test -e "$0.pages" ;;
*html_url) echo https://example.org/shoal/ ;;
esac`
	for _, name := range []string{"gh", "skopeo"} {
		assert.NoError(t, os.WriteFile(dir+"/"+name, []byte(recorder), 0o700))
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	wantAll(t, run(t, "github/prepare.sh", "me/shoal", dir), "set UPDATE_KEY", "set UPDATE_CERT", "set APT_KEY",
		"POST repos/me/shoal/pages", "type=tag", "SITE_URL --repo me/shoal --body https://example.org/shoal\n")
	if again := run(t, "github/prepare.sh", "me/shoal", dir); strings.Contains(again, "secret set") {
		t.Errorf("a second run replaced a secret:\n%s", again)
	}
	wantAll(t, run(t, "bash", "-c", `! github/prepare.sh me/shoal "$0"`, t.TempDir()), "from your backup")

	published := run(t, "env", "GITHUB_REF_NAME=v1.0", "GITHUB_REPOSITORY=Me/shoal", "GITHUB_ACTOR=me",
		"GH_TOKEN=test", "URL=https://example.org", "github/publish.sh")
	wantAll(t, published, "ghcr.io/me/shoal:1.0", "ghcr.io/me/shoal:latest", "release create v1.0")
}
