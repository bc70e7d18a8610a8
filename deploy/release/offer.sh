#!/usr/bin/env bash
# Prints the written offer of source code that the GPL requires for the Debian packages in an image.
# It reads their list from standard input, in the dpkg format that "offer.sh --format" prints.
set -euo pipefail
[ $# -eq 1 ] || {
	echo "usage: offer.sh NAME <PACKAGES, or offer.sh --format" >&2
	exit 2
}
if [ "$1" = --format ]; then
	# Built-Using names further sources. A signed kernel's own source has only its signatures.
	# shellcheck disable=SC2016 # dpkg expands the fields
	printf '%s\n' '${Package}\t${Version}\t${source:Package} (= ${source:Version}), ${Built-Using}\n'
	exit
fi

sources=$(cut -s -f 3 | tr , '\n' | sed -nE 's/^ *([^ ]+) \(= ([^ ]+)\) *$/\1 \2/p' | LC_ALL=C sort -u)
[ -n "$sources" ] || {
	echo "offer.sh: the list of packages names no source" >&2
	exit 1
}

cat <<END
Source code for $1

This software includes programs under the GNU General Public License and the GNU Lesser General
Public License. Anyone may request their complete corresponding source code, for at least three
years after this copy was distributed. The charge is at most the cost of sending it.

Send requests to: ${CONTACT:-whoever gave you this copy}

Shoal's own source code has the scripts that install these programs, including the changes to
U-Boot and the device trees. It is part of this offer${SOURCE_URL:+, and is at $SOURCE_URL}.

The programs come from these Debian source packages, which Debian's archive also keeps:

END
while read -r name version; do
	escaped=${version//:/%3A}
	echo "$name $version https://snapshot.debian.org/package/$name/${escaped//+/%2B}/"
done <<<"$sources"
