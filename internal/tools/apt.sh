#!/usr/bin/env bash
# Runs apt-get quietly, and waits for up to 20 minutes while another program holds one of its locks.
# apt-get's own DPkg::Lock::Timeout does not cover the locks of the package lists and the downloads.
#
#   apt.sh ARGUMENT...
set -euo pipefail
export LC_ALL=C DEBIAN_FRONTEND=noninteractive

announced=
until errors=$(apt-get -qq "$@" 2>&1 >/dev/null); do
	if ! holder=$(grep -m 1 'Could not get lock' <<<"$errors") || [ $SECONDS -gt 1200 ]; then
		printf '%s\n' "$errors" >&2
		exit 1
	fi
	[ -n "$announced" ] || echo "waiting for another package manager (${holder#E: })"
	announced=true
	sleep 2
done
[ -z "$errors" ] || printf '%s\n' "$errors" >&2
