#!/bin/sh
# Regenerates the clips in this directory. It needs ffmpeg with libx264 and libopus.
set -eu
cd "$(dirname "$0")"

encode() {
	output=$1
	shift
	ffmpeg -v error -y "$@" -map_metadata -1 -bitexact "$output"
}

h264="-c:v libx264 -profile:v baseline -level 3.0 -pix_fmt yuv420p -bsf:v filter_units=remove_types=6"
fragmented="-movflags empty_moov+default_base_moof+skip_trailer -frag_duration 500000"
# Four rising notes, each of which fades within half a second.
melody="aevalsrc='0.3*exp(-8*mod(t,0.5))*sin(2*PI*110*(4+mod(floor(2*t),4))*t)':s=48000"

encode screen.mp4 -f lavfi -i color=s=64x64:r=1 -f lavfi -i anullsrc=r=16000:cl=mono -t 20 $h264 -c:a aac -movflags faststart
encode video.mp4 -f lavfi -i testsrc=s=320x180:r=15 -f lavfi -i "$melody" -t 3 $h264 -crf 32 -c:a aac -b:a 24k $fragmented
encode language.mp4 -f lavfi -i "$melody" -t 2 -c:a libopus -b:a 16k $fragmented
encode radio.mp4 -f lavfi -i "$melody" -t 2 -c:a aac -b:a 24k $fragmented
