#!/usr/bin/env bash
# Installs Debian for arm64, without a kernel, in a new directory. Run it through emulate.sh.
set -euo pipefail
root=${1:?usage: base.sh DIRECTORY}
cd "$(dirname "${BASH_SOURCE[0]}")"

mmdebstrap --mode=root --skip=check/qemu --arch=arm64 --variant=essential \
	--components=main,non-free-firmware --include="$(grep -v '^#' packages.txt | xargs)" \
	--dpkgopt=exclude.dpkg trixie "$root" ${MIRROR:+"$MIRROR"}
