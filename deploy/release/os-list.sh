#!/usr/bin/env bash
# Prints an OS list for Raspberry Pi Imager that offers the card images in DIRECTORY. Its format is
# doc/json-schema/os-list-schema.json in raspberrypi/rpi-imager.
set -euo pipefail
shopt -s inherit_errexit
[ $# -eq 2 ] || {
	echo "usage: os-list.sh VERSION DIRECTORY" >&2
	exit 2
}
version=$1
cd "$2"
base=${DOWNLOAD_URL:-file://$(pwd | sed 's/%/%25/g; s/ /%20/g; s/#/%23/g')}
base=${base%/}
day=$(date -u -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}" +%F)

# image BOARD MODELS TAGS
image() {
	local file=shoal-$1-$version.img.xz size sum download_sum
	size=$(xz --robot --list "$file" | awk '$1 == "totals" { print $5 }')
	sum=$(xz --decompress --stdout "$file" | sha256sum)
	download_sum=$(sha256sum "$file")
	cat <<END
    {
      "name": "Shoal $version",
      "description": "Live-streaming server for the Raspberry Pi $2",
      "icon": "$base/shoal.svg",
      "url": "$base/$file",
      "extract_size": $size,
      "extract_sha256": "${sum%% *}",
      "image_download_size": $(stat -c %s "$file"),
      "image_download_sha256": "${download_sum%% *}",
      "release_date": "$day",
      "init_format": "systemd",
      "devices": [$3]
    }
END
}
pi=$(image pi "3, 4 and 400" '"pi3-64bit", "pi4-64bit"')
pi5=$(image pi5 5 '"pi5-64bit"')

# Imager takes its list of devices from the same file. The tags are those of its official list.
cat <<END
{
  "imager": {
    "devices": [
      {"name": "Raspberry Pi 5", "description": "Model B", "tags": ["pi5-64bit"], "matching_type": "exclusive"},
      {"name": "Raspberry Pi 4", "description": "Model B and Pi 400", "tags": ["pi4-64bit"], "matching_type": "exclusive"},
      {"name": "Raspberry Pi 3", "description": "Models B and B+", "tags": ["pi3-64bit"], "matching_type": "exclusive"}
    ]
  },
  "os_list": [
$pi,
$pi5
  ]
}
END
