#!/usr/bin/env bash
# Runs a command and passes on its output. While the command is silent, it prints a line every
# INTERVAL seconds (default 20), so that a long build does not look stuck.
set -euo pipefail
[ $# -gt 0 ] || {
	echo "usage: progress.sh COMMAND [ARGUMENT...]" >&2
	exit 2
}

"$@" 2>&1 | {
	last=$* line=
	while :; do
		status=0
		IFS= read -r -t "${INTERVAL:-20}" part || status=$?
		line+=$part
		if [ $status -gt 128 ]; then
			printf '    still working after %d s: %.80s\n' $SECONDS "$last"
		elif [ $status -eq 0 ]; then
			printf '%s\n' "$line"
			last=${line:-$last} line=
		else
			printf '%s' "$line"
			break
		fi
	done
}
