#!/usr/bin/env bash
# Builds the binary as it is shipped: without cgo, so that one file runs on any Linux, and without paths of this machine.
#
#   build.sh here|amd64|arm64|armv7|armv6 FILE
#
# COMMAND=shoal-helper builds that program. docs/releasing.md describes VERSION, SOURCE_URL, UPDATE_URL and UPDATE_CERT.
set -euo pipefail
[ $# -eq 2 ] || {
	echo "usage: build.sh here|amd64|arm64|armv7|armv6 FILE" >&2
	exit 1
}
file=$(realpath -m "$2")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

export CGO_ENABLED=0
case "$1" in
here) ;;
amd64 | arm64) export GOOS=linux GOARCH="$1" ;;
armv7 | armv6) export GOOS=linux GOARCH=arm GOARM="${1#armv}" ;;
*)
	echo "build.sh: unknown target $1; use here, amd64, arm64, armv7 or armv6" >&2
	exit 1
	;;
esac
url=$'^https?://[^[:space:]"\'\\@/]+(/[^[:space:]"\'\\]*)?$'
for name in SOURCE_URL UPDATE_URL; do
	[[ -z ${!name:-} || ${!name} =~ $url ]] || {
		echo "build.sh: $name must be an http or https URL without a username, spaces or quotes" >&2
		exit 1
	}
done
settings="-X main.version=${VERSION:-} -X main.sourceURL=${SOURCE_URL:-} -X main.updateURL=${UPDATE_URL:-}"
if [ -n "${UPDATE_CERT:-}" ]; then
	certificate=$(openssl x509 -in "$UPDATE_CERT" -outform DER | base64 -w 0)
	settings+=" -X main.updateCertificate=$certificate"
fi

go build -trimpath -ldflags "-s -w $settings" -o "$file" "./cmd/${COMMAND:-shoal}"
