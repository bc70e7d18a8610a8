#!/usr/bin/env bash
# Boots an uncompressed arm64 image in QEMU until Ctrl-C. HTTP_PORT and RTMP_PORT choose the ports.
set -euo pipefail
disk=${1:?usage: run.sh IMAGE}
http=${HTTP_PORT:-8080} rtmp=${RTMP_PORT:-1935}

truncate -s '>4G' "$disk"
"$(dirname "${BASH_SOURCE[0]}")/qemu.sh" "$(dirname "$disk")/u-boot-qemu.bin" "$disk" "$http:80" "$rtmp:1935" \
	-- -serial "file:$disk.log" &
qemu=$!
trap 'kill $qemu 2>/dev/null' EXIT
echo "Booting, which takes about a minute. The console is written to $disk.log."
until curl -fs --max-time 5 -o /dev/null "http://127.0.0.1:$http/readyz"; do
	kill -0 $qemu
	sleep 1
done
echo "Open http://127.0.0.1:$http. Ctrl-C switches the machine off."
wait $qemu
