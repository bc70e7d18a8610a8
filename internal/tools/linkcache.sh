#!/bin/sh
# A -toolexec wrapper that keeps the latest test binary of each package. The go command caches
# compiled packages, but links every test binary again, which takes an eighth of make test's CPU.
# The build ID is a hash of all the linker's inputs. The tests themselves always run.
set -eu
case $1 in */link) ;; *) exec "$@" ;; esac

id='' output='' race='' previous=''
for arg; do
	case $arg in
	-buildid=*) id=${arg#*=} ;;
	-race) race=-race ;;
	esac
	[ "$previous" != -o ] || output=$arg
	previous=$arg
done
[ -n "$id" ] && [ -n "$output" ] || exec "$@"

slot=${XDG_CACHE_HOME:-$HOME/.cache}/shoal/test-binaries/$TOOLEXEC_IMPORTPATH$race
cached=$slot/${id%%/*}
if cp "$cached" "$output" 2>/dev/null; then exit; fi
"$@"

# The rename is atomic, so another run never copies a partial file. A full disk is no error.
rm -f "$slot"/* 2>/dev/null || :
{ mkdir -p "$slot" && cp "$output" "$cached.$$" && mv "$cached.$$" "$cached"; } 2>/dev/null || rm -f "$cached.$$"
