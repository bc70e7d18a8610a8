# shellcheck shell=bash
# Drives a node on the default ports with curl and ffmpeg.

url=http://127.0.0.1:8080
password='package test password'

step() { printf '==> %s\n' "$*"; }
fail() {
	printf 'FAIL: %s\n' "$*" >&2
	exit 1
}

# eventually runs its command in a subshell, so that a "fail" there cannot end the test in silence.
eventually() {
	local deadline=$((SECONDS + ${patience:-300}))
	until ("$@") >/dev/null 2>&1; do
		[ $SECONDS -lt $deadline ] || fail "timed out: $*"
		sleep "${interval:-0.5}"
	done
}

api() { curl -sS --fail-with-body ${token:+-H "Authorization: Bearer $token"} "$url/api/v1/$1" "${@:2}"; }
ready() { eventually curl -f --max-time 20 $url/readyz; }

log_in() {
	ready
	token=
	local client
	client=$(api oauth-clients/local | jq -r '"client_id=\(.client_id)&client_secret=\(.client_secret)"')
	token=$(api users/token -d "$client&grant_type=password&username=root" --data-urlencode "password=$password" | jq -er .access_token)
	channel=$(api users/me | jq -e '.videoChannels[0].id')
}

encode() { ffmpeg -nostdin -v error -re -f lavfi -i testsrc=s=160x90 -f lavfi -i sine -t 4 -pix_fmt yuv420p "$@"; }

# plays UUID succeeds if a finished video has at least three seconds of frames.
plays() {
	local playlist
	playlist=$(api "videos/$1" | jq -er 'select(.isLive | not).streamingPlaylists[0].playlistUrl') &&
		ffprobe -v error -count_frames -select_streams v -show_streams -of json "$playlist" |
		jq -e '.streams[0].nb_read_frames | tonumber >= 75' >/dev/null
}

# broadcast streams over RTMP, waits for the replay and stores its UUID in $replay.
broadcast() {
	step "stream"
	replay=$(api videos/live -F "channelId=$channel" -F name=Stream -F privacy=1 -F saveReplay=true | jq -er .video.uuid)
	encode -c:v libx264 -preset ultrafast -g 25 -c:a aac -f flv \
		"rtmp://127.0.0.1:1935/live/$(api "videos/live/$replay" | jq -er .streamKey)"
	eventually plays "$replay"
}

# upload sends a file that the node's sandboxed ffmpeg must transcode.
upload() {
	step "transcode an upload"
	local video
	video=$(encode -c:v mpeg4 -c:a flac -f matroska - |
		api videos/upload -F "channelId=$channel" -F name=Upload -F privacy=1 -F 'videofile=@-;filename=clip.mkv' | jq -er .video.uuid)
	eventually plays "$video"
}
