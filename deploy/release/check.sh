#!/usr/bin/env bash
# Checks the settings of "make release", so that a mistake shows before the long build.
set -euo pipefail
fail() {
	printf 'release: %s\n' "$*" >&2
	exit 1
}

[ -n "${UPDATE_KEY:-}" ] && [ -n "${UPDATE_CERT:-}" ] ||
	fail "set UPDATE_KEY and UPDATE_CERT to the signing key and its certificate; see docs/releasing.md"
for file in "$UPDATE_KEY" "$UPDATE_CERT"; do
	[[ $(realpath -m "$file") != "$(realpath -m "$(dirname "${BASH_SOURCE[0]}")/../../build/release")"/* ]] ||
		fail "move $file out of build/release, which is emptied and then published"
done
public=$(openssl pkey -in "$UPDATE_KEY" -pubout) || fail "cannot read the key $UPDATE_KEY"
[ "$public" = "$(openssl x509 -in "$UPDATE_CERT" -pubkey -noout)" ] || fail "$UPDATE_CERT is not the certificate of $UPDATE_KEY"
[ -n "${CONTACT:-}" ] || fail "set CONTACT to the email address or URL at which people can request source code; see docs/releasing.md"
url='^https?://[^[:space:]"\@/]+(/[^[:space:]"\]*)?$'
[[ -z ${DOWNLOAD_URL:-} || $DOWNLOAD_URL =~ $url ]] || fail "DOWNLOAD_URL must be an http or https URL without a username, spaces or quotes"
[ -n "${DOWNLOAD_URL:-}" ] || echo "release: DOWNLOAD_URL is not set, so os_list.json will work only on this machine" >&2
[ -n "${SOURCE_URL:-}" ] || echo "release: SOURCE_URL is not set, so the About page will not link to the source" >&2
