#!/usr/bin/env bash
# Turns the release in RELEASE into a static site in the new DIRECTORY, for serving at URL.
set -euo pipefail
out=${3:?usage: build.sh VERSION RELEASE DIRECTORY}
version=$1 release=$2
here=$(dirname "${BASH_SOURCE[0]}")
umask 022
fail() {
	printf 'site: %s\n' "$*" >&2
	exit 1
}

# The page puts URL in shell commands.
[[ ${URL:-} =~ ^https?://[[:alnum:]][[:alnum:].:/_~%-]*$ ]] || fail "set URL to the site's address, such as https://example.org/shoal"
[ -s "${APT_KEY:-}" ] || fail "set APT_KEY to the key that signs the APT repository; see docs/releasing.md"
[ -e "$release/shoal-pi-$version.raucb" ] || fail "$release does not hold version $version; run make release"
"$here/../release/check.sh"
(cd "$release" && sha256sum --quiet --check SHA256SUMS) || fail "the release is damaged; run make release"
export URL=${URL%/}
export DOWNLOAD_URL=${DOWNLOAD_URL:-$URL/download}
DOWNLOAD_URL=${DOWNLOAD_URL%/}

mkdir "$out"
if [ "$DOWNLOAD_URL" = "$URL/download" ]; then
	cp -r --preserve=links --no-preserve=mode "$release" "$out/download"
fi
"$here/apt.sh" "$release" "$out/apt"
"$here/../release/os-list.sh" "$version" "$release" >"$out/os_list.json"
node "$here/../../internal/web/manual-site.mjs" "$out/manual"
node "$here/index.mjs" "$version" "$release" "$out"
