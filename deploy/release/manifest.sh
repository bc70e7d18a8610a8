#!/usr/bin/env bash
# Writes the update manifest for the bundles in DIRECTORY, and signs it with UPDATE_KEY.
set -euo pipefail
out=${2:?usage: manifest.sh VERSION DIRECTORY [CHANGELOG]}
here=$(dirname "${BASH_SOURCE[0]}")
node "$here/manifest.mjs" "$1" "$out" "${3:-$here/../../CHANGELOG.md}" >"$out/update.json"
openssl dgst -sha256 -sign "$UPDATE_KEY" -out "$out/update.json.sig" "$out/update.json"
