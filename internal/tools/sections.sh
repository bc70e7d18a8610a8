#!/usr/bin/env bash
# Makes each target in turn, and continues after a failure. It skips a target that has passed on
# the same source files with the same settings, so an interrupted run resumes where it stopped.
# The logs and the record of what passed are in build/sections.
#
#   sections.sh TARGET...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
mkdir -p build/sections

checksum() {
	{
		declare -p PKG ARGS BASELINE ROUNDS TEST_SEED CI 2>/dev/null || true
		find . \( -name .git -o -name node_modules -o -path ./build \) -prune -o -type f -print0 |
			LC_ALL=C sort -z | xargs -0 sha256sum
	} | sha256sum
}

sum=$(checksum) failed=()
for target; do
	record=build/sections/$target.passed log=build/sections/$target.log
	if [ "$(cat "$record" 2>/dev/null)" = "$sum" ]; then
		echo "==> $target has already passed; remove $record to repeat it"
		continue
	fi
	rm -f "$record"
	echo "==> $target started; its log is $log"
	if ! make "stage-$target" 2>&1 | tee "$log"; then
		failed+=("$target")
	elif [ "$(checksum)" = "$sum" ]; then
		echo "$sum" >"$record"
	else
		echo "==> $target passed, but is not recorded because the source changed meanwhile"
	fi
done
[ ${#failed[@]} -eq 0 ] || {
	echo "==> failed: ${failed[*]}" >&2
	exit 1
}
