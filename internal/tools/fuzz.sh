#!/usr/bin/env bash
# Runs every fuzz target in the given packages, one at a time because "go test -fuzz" accepts only
# one. Go saves a failing input in the package's testdata/fuzz directory.
set -euo pipefail
[ $# -ge 2 ] || {
	echo "usage: fuzz.sh DURATION PACKAGE..." >&2
	exit 1
}
duration=$1
shift

# go list applies build constraints, and unlike "go test -list" it links nothing.
packages=$(go list -f '{{.ImportPath}}|{{.Dir}}|{{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}' "$@")
passed=0
failed=()
while IFS='|' read -r package dir files; do
	for file in $files; do
		for target in $(sed -nE 's/^func (Fuzz\w*)\(\w+ \*testing\.F\).*/\1/p' "$dir/$file"); do
			echo "==> $package $target"
			if go test -vet=off -run '^$' -fuzz "^$target\$" -fuzztime "$duration" "$package" </dev/null; then
				passed=$((passed + 1))
			else
				failed+=("$package $target")
			fi
		done
	done
done <<<"$packages"

echo "fuzz: $passed passed, ${#failed[@]} failed"
if [ ${#failed[@]} -gt 0 ]; then
	printf 'FAIL %s\n' "${failed[@]}"
	exit 1
elif [ "$passed" -eq 0 ]; then
	echo "fuzz: no fuzz targets in $*" >&2
	exit 1
fi
