#!/usr/bin/env bash
# Builds an earlier revision from git history, for upgrade tests and benchmark comparisons.
# REVISION defaults to the last release.
set -euo pipefail
[ $# -eq 1 ] || [ $# -eq 2 ] || {
	echo "usage: baseline.sh FILE [REVISION]" >&2
	exit 1
}
file=$(realpath -m "$1")
revision=${2:-f75c5aa}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

commit=$(git rev-parse --quiet --verify --short=7 "$revision^{commit}") || {
	echo "baseline.sh: revision $revision not found; in a shallow clone, run git fetch --unshallow" >&2
	exit 1
}
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git archive "$commit" | tar -x -C "$source"
VERSION=$commit "$source/internal/tools/build.sh" here "$file"
