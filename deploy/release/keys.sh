#!/usr/bin/env bash
# Generates the signing keys that DIRECTORY lacks. It never replaces a key.
set -euo pipefail
keys=${1:?usage: keys.sh DIRECTORY}
umask 077
if [ ! -e "$keys/update.key" ] && [ ! -e "$keys/update.crt" ]; then
	"$(dirname "${BASH_SOURCE[0]}")/../../firmware/image/key.sh" "$keys/update.key" "$keys/update.crt"
fi
[ ! -e "$keys/apt.key" ] || exit 0

# APT accepts only OpenPGP signatures.
GNUPGHOME=$(mktemp -d)
export GNUPGHOME
trap 'gpgconf --kill gpg-agent; rm -rf "$GNUPGHOME"' EXIT
gpg --batch --quiet --passphrase '' --quick-generate-key 'Shoal packages' ed25519 sign never
gpg --batch --armor --output "$keys/apt.key" --export-secret-keys
