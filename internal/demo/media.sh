#!/bin/sh
# Generates the demo's clips and thumbnails in media/. Run it after changing a slide or a
# transcript, and commit the result. It needs the DejaVu fonts, and ffmpeg with libx264, librsvg and
# libflite, such as Debian's.
#
# Each line of a transcript is spoken by a synthetic voice and lasts 4 s, and each slide lasts 8 s.
# A clip's length is a multiple of 16 s, at which its video and audio frames end together.
set -eu
cd "$(dirname "$0")/media"
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

run() { ffmpeg -nostdin -v error -y "$@"; }
flv='-fflags +bitexact -flags +bitexact -flvflags no_duration_filesize'

# slide NAME BACKGROUND ACCENT LABEL LINE1 LINE2 ICON. The icon is drawn in a 24 x 24 box.
slide() {
	cat >"$work/$1.svg" <<-EOF
		<svg xmlns="http://www.w3.org/2000/svg" width="1280" height="720" font-family="DejaVu Sans">
		<rect width="1280" height="720" fill="$2"/>
		<path d="M0 520Q320 450 640 520T1280 500V720H0Z" fill="$3" opacity=".08"/>
		<path d="M0 600Q320 660 640 600T1280 610V720H0Z" fill="$3" opacity=".08"/>
		<text x="96" y="200" font-size="28" letter-spacing="4" fill="$3">$4</text>
		<g font-size="72" font-weight="bold" letter-spacing="-2" fill="#fff">
		<text x="92" y="300">$5</text><text x="92" y="388">$6</text></g>
		<circle cx="1040" cy="280" r="144" fill="$3" opacity=".14"/>
		<path transform="translate(950 190) scale(7.5)" d="$7" fill="none" stroke="$3"
		stroke-width="1.3" stroke-linecap="round" stroke-linejoin="round"/>
		</svg>
	EOF
	run -i "$work/$1.svg" "$work/$1.png"
}

# fish WIDTH COLOR
fish() {
	cat >"$work/fish.svg" <<-EOF
		<svg xmlns="http://www.w3.org/2000/svg" width="$1" height="$(($1 / 2))" viewBox="0 0 48 24">
		<path d="M1 4L12 10Q32 -5 47 12Q32 29 12 14L1 20Q5 12 1 4" fill="$2"/>
		<circle cx="38" cy="10" r="1.6" fill="#08242c"/></svg>
	EOF
	run -i "$work/fish.svg" "$work/fish$1.png"
}

# swim HEIGHT PHASE moves a fish across the frame once in 16 s, by 4 pixels per frame.
swim() { echo "overlay=x='mod(round(t*100)+$2,1600)-160':y=$1"; }

# talk NAME encodes the slides NAME1, NAME2, ... with the speech in NAME.txt.
talk() {
	seconds=$((4 * $(wc -l <"$1.txt")))
	while read -r line; do
		echo "$line" >"$work/line"
		run -f lavfi -i "flite=textfile=$work/line:voice=slt" -af apad -t 4 -ar 48000 -f s16le -
	done <"$1.txt" >"$work/speech"
	# The AAC encoder adds one frame of 1,024 samples.
	run -framerate 1/8 -i "$work/$1%d.png" -i "$work/fish96.png" -i "$work/fish56.png" \
		-f s16le -ar 48000 -i "$work/speech" -filter_complex "
		[0]format=yuv420p,fps=25[a];
		[a][1]$(swim 530 700)[b]; [b][2]$(swim 500 600)[c]; [c][2]$(swim 580 560)[d];
		[d][2]$(swim 560 1300)[e]; [e][2]$(swim 526 1380);
		[3]atrim=end_sample=$((seconds * 48000 - 1024))" \
		-c:v libx264 -preset medium -crf 29 -g 50 -sc_threshold 0 -bf 0 -threads 1 \
		-c:a aac -b:a 32k $flv "$1.flv"
	run -i "$1.flv" -frames:v 1 -s 850x480 -q:v 4 "$1.jpg"
}

sed 's/#06303c/#0d9488/; s/#5fe0d0/#fff/' ../../web/ui/style/icon.svg >"$work/logo.svg"
run -width 128 -height 128 -i "$work/logo.svg" logo.png

fish 96 '#ffb048'
fish 56 '#bfe9f2'

stage() { slide "stage$1" '#083440' '#63e2d2' 'SHOAL DAYS · MAIN STAGE' "$2" "$3" "$4"; }
stage 1 'Live in about' 'a second' 'M14 2L5 14H11L10 22L19 10H13Z'
stage 2 'On every phone' 'in the hall' 'M6.5 2H17.5V22H6.5ZM10.5 9L14.5 11.5L10.5 14ZM11 19H13'
stage 3 'Captions for' 'everyone' 'M2 5H22V19H2ZM5 12H9M12 12H19M5 15.5H14M17 15.5H19'
stage 4 'A replay for' 'every talk' 'M5 5L15 12L5 19ZM19 5V19'
talk stage

opening() { slide "opening$1" '#232a5c' '#b4bcff' 'SHOAL DAYS · OPENING' "$2" "$3" "$4"; }
opening 1 'Welcome to' 'Shoal Days' 'M6 22V3H20L16.5 8L20 13H6'
opening 2 'See you at' 'the main stage' 'M3 12H21M14 5L21 12L14 19'
talk opening

# The station's artwork is also shown cropped to a square, so it has no text.
cat >"$work/radio.svg" <<-EOF
	<svg xmlns="http://www.w3.org/2000/svg" width="850" height="480">
	<rect width="850" height="480" fill="#4a1f3d"/>
	<g fill="#ffb048" fill-opacity=".08"><circle cx="425" cy="240" r="160"/>
	<circle cx="425" cy="240" r="260"/><circle cx="425" cy="240" r="370"/></g>
	<path d="M329 225v30M361 195v90M393 160v160M425 205v70M457 175v130M489 205v70M521 228v24"
	stroke="#ffb048" stroke-width="16" stroke-linecap="round"/></svg>
EOF
run -i "$work/radio.svg" -q:v 4 radio.jpg

# Two tunes of 16 s: arpeggios over four chords, the second slower and a fourth lower.
# Variables: 0 the tune, 1 the chord, 2 its root in Hz, 3 the time in notes, 4 the note's place in
# the chord, 5 its phase.
run -f lavfi -i "aevalsrc='
	st(0,gte(t,16)); st(1,mod(floor(t/2),4));
	st(2,261.63*pow(2,(-5*eq(ld(1),1)-3*eq(ld(1),2)-7*eq(ld(1),3)-5*ld(0))/12));
	st(3,t*(4-2*ld(0))); st(4,mod(floor(ld(3)),4));
	st(5,2*PI*t*ld(2)*pow(2,(7*eq(ld(4),1)+12*eq(ld(4),2)+(16-eq(ld(1),2))*eq(ld(4),3))/12));
	0.22*min(1,40*mod(ld(3),1))*pow(1-mod(ld(3),1),2)*(sin(ld(5))+0.25*sin(2*ld(5)))
	+0.1*sin(PI*mod(t/2,1))*(sin(PI*t*ld(2))+0.5*sin(1.5*PI*t*ld(2)))
	':s=48000,atrim=end_sample=$((32 * 48000 - 1024))" -c:a aac -b:a 32k $flv radio.flv
