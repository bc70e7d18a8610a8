#!/usr/bin/env bash
# Fails if a package outside internal/ has changed incompatibly since the last release. The release's
# API is cached in ~/.cache/shoal/releases.
#
#   apidiff.sh PROGRAM     PROGRAM is golang.org/x/exp/cmd/apidiff
set -euo pipefail
apidiff=$(realpath "${1:?usage: apidiff.sh PROGRAM}")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# Internal packages that have moved since the release, and whose types appear in the API, as OLD:NEW.
# Other modules cannot name these types, so a move breaks nothing. The release's source gets the
# same moves, and apidiff then compares the types as usual. Empty this list after a release.
moves=()

# apply_moves moves the packages in the current directory, and updates their imports.
apply_moves() {
	local move old new
	for move in "${moves[@]}"; do
		old=${move%:*}
		new=${move#*:}
		mkdir -p "${new%/*}"
		mv -T "$old" "$new"
		find . -name '*.go' -exec sed -i -E "s|\"shoal/$old([\"/])|\"shoal/$new\1|" {} +
	done
}

release=$(sed -n 's/^last_release=//p' internal/tools/baseline.sh)
commit=$(git rev-parse --quiet --verify "${release:?}^{commit}" 2>/dev/null) || {
	echo "WARNING: apidiff is skipped, because the Git history does not have release $release"
	exit
}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

moves_checksum=$(sha256sum <<<"${moves[*]}" | cut -c1-8)
released=${XDG_CACHE_HOME:-$HOME/.cache}/shoal/releases/$commit-$moves_checksum-$(go env GOVERSION)-${apidiff##*/}
if [ ! -s "$released" ]; then
	mkdir -p "${released%/*}"
	git archive "$commit" | tar -x -C "$work"
	(cd "$work" && apply_moves && "$apidiff" -m -w "$released.$$" shoal)
	mv "$released.$$" "$released"
fi

# apidiff succeeds whatever it finds, and names every internal package on its standard error.
changes=$("$apidiff" -m -incompatible "$released" shoal 2>"$work/errors") || {
	cat "$work/errors" >&2
	exit 1
}
if [ -n "$changes" ]; then
	printf 'These changes are incompatible with release %s:\n%s\n' "$release" "$changes" >&2
	exit 1
fi
echo "The Go API is compatible with release $release."
