#!/usr/bin/env bash
# Writes a flat APT repository of the packages in RELEASE, signed with APT_KEY, for serving at URL/apt.
set -euo pipefail
out=${2:?usage: apt.sh RELEASE DIRECTORY}
GNUPGHOME=$(mktemp -d)
export GNUPGHOME
trap 'gpgconf --kill gpg-agent; rm -rf "$GNUPGHOME"' EXIT
gpg --batch --quiet --import "$APT_KEY"

mkdir -p "$out"
cp "$1"/*.deb "$out"
cd "$out"
# APT sends "./" unchanged, here and in Suites, and hosts such as S3 do not resolve it.
dpkg-scanpackages --multiversion . | sed 's,^Filename: \./,Filename: ,' >Packages
gpg --batch --digest-algo SHA512 --clearsign >InRelease <<END
Origin: Shoal
Label: Shoal
Date: $(date -Ru)
SHA256:
 $(sha256sum Packages | cut -d ' ' -f 1) $(stat -c %s Packages) Packages
END

# APT trusts an embedded key for this source only.
cat >shoal.sources <<END
Types: deb
URIs: $URL/apt
Suites: /
Signed-By:
$(gpg --armor --export | sed 's/^$/./; s/^/ /')
END
