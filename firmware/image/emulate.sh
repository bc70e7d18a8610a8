#!/usr/bin/env bash
# Runs a command so that it can execute arm64 programs, without changing the machine's binfmt_misc
# registrations. Run it as root.
set -euo pipefail

if [ "$(uname -m)" = aarch64 ] || grep -qs '^flags: .*F' /proc/sys/fs/binfmt_misc/qemu-aarch64; then
	exec unshare --mount "$@"
fi

# Since Linux 6.7, a user namespace can have its own registrations. Only its parent can map the IDs.
unshare --user sleep infinity &
holder=$!
trap 'kill $holder' EXIT
while [ /proc/$holder/ns/user -ef /proc/self/ns/user ]; do sleep 0.05; done
echo '0 0 65536' >/proc/$holder/uid_map
echo '0 0 65536' >/proc/$holder/gid_map

nsenter --user --target $holder unshare --mount bash -ec '
	mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc || {
		echo "image: cannot run arm64 programs; run \"systemctl restart systemd-binfmt\" and try again" >&2
		exit 1
	}
	cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register
	exec "$@"' emulate "$@"
