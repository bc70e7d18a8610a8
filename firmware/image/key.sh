#!/usr/bin/env bash
# Generates a key for signing updates and its self-signed certificate.
set -euo pipefail
[ $# -eq 2 ] || {
	echo "usage: key.sh KEY CERTIFICATE" >&2
	exit 2
}
umask 077
mkdir -p "$(dirname "$1")" "$(dirname "$2")"
openssl ecparam -genkey -name prime256v1 -noout -out "$1"
openssl req -x509 -key "$1" -days 36500 -subj '/CN=Shoal updates' -out "$2"
