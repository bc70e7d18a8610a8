#!/usr/bin/env bash
# Builds an earlier revision from Git history, for upgrade tests and benchmark comparisons, and
# copies it to FILE. Binaries are cached in ~/.cache/shoal/releases.
#
#   baseline.sh [--quick] FILE [REVISION]
#
# REVISION defaults to the last release. --quick builds it with this tree's versions of the
# dependencies, which are already downloaded and compiled. The exit status is 3 if the history
# does not have the revision.
set -euo pipefail
last_release=ca85ccd6a

quick=
if [ "${1:-}" = --quick ]; then
	quick=-quick
	shift
fi
[ $# -eq 1 ] || [ $# -eq 2 ] || {
	echo "usage: baseline.sh [--quick] FILE [REVISION]" >&2
	exit 1
}
file=$(realpath -m "$1")
revision=${2:-$last_release}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

commit=$(git rev-parse --quiet --verify "$revision^{commit}" 2>/dev/null) || {
	echo "baseline.sh: revision $revision is not in the Git history; use a full clone, or run git fetch --unshallow" >&2
	exit 3
}
cache=${XDG_CACHE_HOME:-$HOME/.cache}/shoal/releases
binary=$cache/$commit-$(go env GOVERSION)-$(go env GOHOSTARCH)$quick
mkdir -p "$cache" "${file%/*}"

extract() { git archive "$commit" | tar -x -C "$source"; }
build() { VERSION=${commit:0:7} "$source/internal/tools/build.sh" here "$binary.new"; }

# With -mod=mod, the go command adds the modules that only the earlier revision needs.
build_quick() {
	extract
	cp go.mod "$source"
	cat go.sum >>"$source/go.sum"
	GOFLAGS="${GOFLAGS:-} -mod=mod" build
}

exec 9>"$binary.lock"
flock 9
if [ ! -x "$binary" ]; then
	source=$(mktemp -d)
	trap 'rm -rf "$source"' EXIT
	if [ -z "$quick" ] || ! build_quick; then
		[ -z "$quick" ] || echo "baseline.sh: $revision does not build with this tree's dependencies; using its own" >&2
		extract
		build
	fi
	mv "$binary.new" "$binary"
fi
cp -f "$binary" "$file"
