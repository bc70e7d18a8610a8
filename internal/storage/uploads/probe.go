package uploads

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/sys/sandbox"
)

// Limits on uploaded media.
const (
	// probeTimeout is long because ffprobe has a low priority, and may wait for a busy board.
	probeTimeout = 5 * time.Minute
	// maxLength is the maximum duration.
	maxLength = 24 * time.Hour
	// maxPixels is the maximum frame size, 8K. A decoder keeps about a dozen frames in memory.
	maxPixels = 8192 * 4352
	// Video is copied without transcoding only up to this size, in pixels.
	maxCopiedShortSide, maxCopiedLongSide = 2160, 4096
)

// ffmpegInstalled reports whether ffmpeg and ffprobe are available.
func ffmpegInstalled() bool {
	_, err1 := exec.LookPath("ffmpeg")
	_, err2 := exec.LookPath("ffprobe")
	return err1 == nil && err2 == nil
}

// probeResult is ffprobe's description of a file. Its unexported fields hold decisions about how to
// convert the file.
type probeResult struct {
	Streams []probedStream `json:"streams"`
	Format  struct {
		Duration string    `json:"duration"`
		Tags     trackTags `json:"tags"`
	} `json:"format"`
	Program struct {
		Version string `json:"version"`
	} `json:"program_version"`
	Packets []struct {
		Stream int    `json:"stream_index"`
		Flags  string `json:"flags"`
	} `json:"packets"` // only the first packets of the file

	// hidden counts the packets hidden by edit lists, by stream index. It is nil until countHidden
	// has run.
	hidden map[int]int

	asMP3        bool // store an audio file as MP3
	transcodeAll bool // transcode all streams
	// padUntil is 0 unless a conversion has failed with a DiscontinuityError. The last frame is
	// then repeated until this time.
	padUntil time.Duration
}

// probedStream is ffprobe's description of one track.
type probedStream struct {
	Index       int    `json:"index"`
	Kind        string `json:"codec_type"`
	Codec       string `json:"codec_name"`
	Profile     string `json:"profile"`
	PixelFormat string `json:"pix_fmt"`
	Width       int    `json:"width"`
	Height      int    `json:"height"`
	FieldOrder  string `json:"field_order"`
	Aspect      string `json:"sample_aspect_ratio"`
	Channels    int    `json:"channels"`
	SampleRate  string `json:"sample_rate"`
	BaseRate    string `json:"r_frame_rate"`
	MeanRate    string `json:"avg_frame_rate"`
	Transfer    string `json:"color_transfer"`
	Primaries   string `json:"color_primaries"`
	Start       string `json:"start_time"`
	Duration    string `json:"duration"`
	Frames      string `json:"nb_frames"`
	Disposition struct {
		Default  int `json:"default"`
		Attached int `json:"attached_pic"`
	} `json:"disposition"`
	Tags struct {
		trackTags
		Rotate   string `json:"rotate"`
		Comment  string `json:"comment"`
		Duration string `json:"DURATION"`
	} `json:"tags"`
	SideData []struct {
		Rotation     float64 `json:"rotation"`
		DolbyProfile int     `json:"dv_profile"`
	} `json:"side_data_list"`
}

// inputArgs returns the input options that force a file's format and stop ffmpeg from opening
// anything that the file refers to. See "-protocol_whitelist" and the MOV demuxer's options in
// ffmpeg's documentation.
func inputArgs(format string) []string {
	args := []string{"-protocol_whitelist", "file,pipe", "-f", format}
	if format == "mov" {
		args = append(args, "-enable_drefs", "0", "-use_absolute_path", "0")
	}
	return append(args, "-i", "file:"+sandbox.Path(0))
}

// badFileError means that the file itself is unusable. Its text is shown to the owner.
type badFileError string

func (e badFileError) Error() string { return string(e) }

// probe runs ffprobe on a file.
func (u *Uploads) probe(ctx context.Context, format string, file *os.File) (*probeResult, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	args := append([]string{
		"-v", "error",
		"-show_program_version", "-show_streams", "-show_format",
		"-show_entries", "packet=stream_index,flags",
		"-read_intervals", "%+#200", // only the first 200 packets
		"-of", "json=string_validation=ignore",
	}, inputArgs(format)...)
	out, err := u.runForOutput(ctx, file, "ffprobe", args)
	if err != nil {
		// Blame the file only if ffprobe has exited by itself, and was not killed or timed out.
		var exitErr *exec.ExitError
		if ctx.Err() == nil && errors.As(err, &exitErr) && exitErr.Exited() {
			err = errors.Join(badFileError("The file cannot be read. It is corrupt or in an unsupported format."), err)
		}
		return nil, err
	}
	var result probeResult
	if err := json.Unmarshal(out, &result); err != nil {
		return nil, fmt.Errorf("parse ffprobe output: %w", err)
	}
	return &result, nil
}

// defaultStream returns the default stream of the given kind. If no stream is marked as the
// default, it returns the first stream of that kind, or nil if there is none. Cover art does not
// count as video.
func (r *probeResult) defaultStream(kind string) (found *probedStream) {
	for i := range r.Streams {
		t := &r.Streams[i]
		isCandidate := t.Kind == kind && t.Disposition.Attached == 0 && t.Codec != ""
		if isCandidate && (found == nil || t.Disposition.Default > found.Disposition.Default) {
			found = t
		}
	}
	return found
}

// losesTrack reports whether the file has audio, video or subtitles besides its default streams.
func (r *probeResult) losesTrack() bool {
	for i := range r.Streams {
		t := &r.Streams[i]
		switch {
		case t.Kind == "subtitle":
			return true
		case t.Kind != "audio" && t.Kind != "video", t.Disposition.Attached != 0: // data or cover art
		case t != r.defaultStream(t.Kind):
			return true
		}
	}
	return false
}

// duration returns the duration that the file declares, or 0.
func (r *probeResult) duration() time.Duration {
	seconds, err := strconv.ParseFloat(r.Format.Duration, 64)
	if err != nil {
		return 0
	}
	if !(seconds > 0) { // also true for NaN
		return 0
	}
	return time.Duration(min(seconds, math.MaxInt32) * float64(time.Second))
}

// timeLimit returns how long one pass over the file may take.
func (r *probeResult) timeLimit() time.Duration {
	return min(baseTimeLimit+timeLimitFactor*r.duration(), maxTimeLimit)
}

// canCopyVideo reports whether a video stream can be copied without transcoding. Browsers must be
// able to decode it, and it must have square pixels. It must also have no rotation, because the
// intermediate FLV format would lose the rotation.
func (s *probedStream) canCopyVideo() bool {
	rotated := s.Tags.Rotate != "" && s.Tags.Rotate != "0"
	for _, side := range s.SideData {
		rotated = rotated || side.Rotation != 0
	}
	profiles := []string{"Constrained Baseline", "Baseline", "Main", "High"}
	isSupported := s.Codec == "h264" && slices.Contains(profiles, s.Profile) &&
		slices.Contains([]string{"yuv420p", "yuvj420p"}, s.PixelFormat)
	isProgressive := slices.Contains([]string{"", "unknown", "progressive"}, s.FieldOrder)
	hasSquarePixels := slices.Contains([]string{"", "0:1", "1:1"}, s.Aspect)
	fits := min(s.Width, s.Height) <= maxCopiedShortSide && max(s.Width, s.Height) <= maxCopiedLongSide
	return isSupported && !rotated && isProgressive && hasSquarePixels && fits
}

// copiesVideo reports whether the video stream t is copied without transcoding. That is ruled out
// if full transcoding was requested after a failure, if the video is HDR, or if a copy would show
// frames that the file marks as hidden: any at its start, or more than maxHiddenVideo in all.
func (r *probeResult) copiesVideo(t *probedStream) bool {
	return !r.transcodeAll && t.canCopyVideo() && !t.isHDR() && !r.startsWithHiddenPacket(t) && r.hidden[t.Index] <= maxHiddenVideo
}

// startsWithHiddenPacket reports whether a stream starts with packets that were trimmed away.
// Phones leave such packets in the file and only mark where playback starts.
func (r *probeResult) startsWithHiddenPacket(t *probedStream) bool {
	for _, p := range r.Packets {
		if p.Stream == t.Index {
			return strings.Contains(p.Flags, "D") // the decoder must discard the packet
		}
	}
	return false
}

// deinterlaceFilter returns a deinterlacing filter, with a trailing comma, or "" for progressive
// video.
func (s *probedStream) deinterlaceFilter() string {
	if slices.Contains([]string{"tt", "bb", "tb", "bt"}, s.FieldOrder) {
		return "yadif,"
	}
	return ""
}

// canCopyAudio reports whether an audio stream in the given container can be copied.
func (s *probedStream) canCopyAudio(format string) bool {
	// In these formats, any frame can change the sample rate or channels, as television does between
	// programs. A copy would keep the first frame's settings.
	if format == "mpegts" || format == "aac" {
		return false
	}
	return s.Codec == "aac" && s.Profile == "LC" && s.Channels <= 2 && slices.Contains([]string{"44100", "48000"}, s.SampleRate)
}

// ffmpegArgs returns ffmpeg's arguments for a file. The boolean result reports whether any stream
// is copied instead of transcoded.
func (r *probeResult) ffmpegArgs(format string) (args []string, copiesAnyStream bool, err error) {
	video, audio := r.defaultStream("video"), r.defaultStream("audio")
	if err := r.checkSupported(video, audio); err != nil {
		return nil, false, err
	}
	args = append([]string{"-hide_banner", "-nostdin", "-v", "error", "-threads", ffmpegThreads}, inputArgs(format)...)
	audioInput := "0:" // for -map: the number of the input that supplies the audio
	if video != nil && audio != nil && !r.copiesVideo(video) {
		// Open the file a second time for the audio. With a single input, ffmpeg would buffer the
		// audio while it waits for the next video frame, which may be an hour later.
		args, audioInput = append(args, inputArgs(format)...), "1:"
		args = append(args, r.interleaveArgs(audio)...)
	}
	length, padding := maxLength, ""
	if r.padUntil > 0 && video != nil {
		length, padding = r.padUntil, padFilter
	}
	// Limit the length, and drop subtitles (-sn), data streams (-dn), metadata and chapters.
	args = append(args, "-t", strconv.FormatFloat(length.Seconds(), 'f', 3, 64), "-sn", "-dn", "-map_metadata", "-1", "-map_chapters", "-1")
	if video != nil {
		args = append(args, "-map", "0:"+strconv.Itoa(video.Index))
		codecArgs, isCopied := r.videoCodecArgs(video, padding)
		args = append(args, codecArgs...)
		copiesAnyStream = isCopied
	}
	if audio != nil {
		args = append(args, "-map", audioInput+strconv.Itoa(audio.Index))
		codecArgs, isCopied := r.audioCodecArgs(audio, format, video == nil)
		args = append(args, codecArgs...)
		copiesAnyStream = copiesAnyStream || isCopied
	}
	return append(args, "-flvflags", "no_duration_filesize", "-f", "flv", "pipe:1"), copiesAnyStream, nil
}

// checkSupported returns a badFileError if a file with these default streams cannot be converted.
// Either stream may be nil.
func (r *probeResult) checkSupported(video, audio *probedStream) error {
	switch {
	case video == nil && audio == nil:
		return badFileError("The file contains no video or audio.")
	case r.duration() > maxLength:
		return badFileError("The file is longer than 24 hours. Split it into shorter files.")
	case video != nil && video.Width*video.Height > maxPixels:
		return badFileError("The resolution is higher than 8K. Reduce it and upload the file again.")
	case video != nil && video.dolbyVisionOnly():
		return badFileError("Dolby Vision profile 5 is not supported. " +
			"Export the video as SDR, HDR10 or HLG and upload it again.")
	}
	return nil
}

// videoCodecArgs returns the options that copy or transcode the video. padding is padFilter or "".
func (r *probeResult) videoCodecArgs(video *probedStream, padding string) (args []string, isCopied bool) {
	if r.copiesVideo(video) {
		return []string{"-c:v", "copy"}, true
	}
	filters := video.deinterlaceFilter() + scaleFilter + video.toneMap() + fpsFilter + video.frameRate() + padding
	return append(strings.Fields(x264Args), "-threads", ffmpegThreads, "-vf", filters), false
}

// audioCodecArgs returns the options that copy or transcode the audio.
func (r *probeResult) audioCodecArgs(audio *probedStream, format string, isAudioOnly bool) (args []string, isCopied bool) {
	canCopy, encoder := audio.canCopyAudio(format), "-c:a aac -b:a 160k -ac 2 -ar 48000"
	if r.asMP3 && isAudioOnly {
		canCopy = audio.Codec == "mp3" && audio.Channels == 2 && audio.SampleRate == "44100"
		encoder = "-c:a libmp3lame -b:a 160k -ac 2 -ar 44100"
	}
	if canCopy && !r.transcodeAll && r.hidden[audio.Index] <= maxHiddenAudio {
		return []string{"-c:a", "copy"}, true
	}
	args = strings.Fields(encoder)
	if isAudioOnly {
		args = append(args, "-af", closeGapsFilter)
	}
	return args, false
}

// closeGapsFilter makes the samples of an audio file consecutive. See also audioRetimer.
const closeGapsFilter = "asetpts=N/SR/TB"

// ffmpegThreads is the number of threads that ffmpeg may use. It leaves half of the CPUs to live
// streams.
var ffmpegThreads = strconv.Itoa(max(1, runtime.NumCPU()/2))

// x264Args encodes video that every browser can play, with a keyframe every 2 s. scaleFilter scales
// to even dimensions, square pixels and at most 1080p. A Raspberry Pi-class board transcodes that
// size in about real time.
const (
	x264Args = "-c:v libx264 -preset veryfast -crf 23 -maxrate 6M -bufsize 12M -profile:v high -pix_fmt yuv420p " +
		"-force_key_frames expr:gte(t,n_forced*2) -sc_threshold 0"
	scaleFilter = "scale='max(2,iw*sar)':ih,setsar=1," +
		"scale='if(gte(iw,ih),min(1920,iw),min(1080,iw))':'if(gte(iw,ih),min(1080,ih),min(1920,ih))':" +
		"force_original_aspect_ratio=decrease:force_divisible_by=2,setsar=1"
)

// Players stall when there are no frames, but a screen recording can hold one frame for minutes.
// fpsFilter repeats each frame until the next frame is due, and padFilter repeats the last frame
// indefinitely.
const (
	fpsFilter = ",fps=start_time=0:fps="
	padFilter = ",tpad=stop=-1:stop_mode=clone"
)
