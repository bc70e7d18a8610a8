package mediacheck

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"shoal/internal/testkit/testenv"
)

// Playlist is a playlist to validate.
type Playlist struct {
	Name string `json:"name"` // identifies it in messages
	Text string `json:"text"`
}

// FragmentedMP4 is an init segment and the media that follows it.
type FragmentedMP4 struct {
	Name  string `json:"name"`
	Init  []byte `json:"init"`
	Media []byte `json:"media"`
}

// PlaylistResult is one parser's result for a playlist.
type PlaylistResult struct {
	// If the parser reports Errors, the other fields are meaningless.
	Errors []string `json:"complaints"`

	Variants int `json:"variants"` // 0 unless it is a multivariant playlist

	Segments        int     `json:"segments"`   // includes a segment that is still open
	Parts           int     `json:"parts"`      // preload hints not included
	PartTarget      float64 `json:"partTarget"` // in seconds
	TargetDuration  int     `json:"target"`     // EXT-X-TARGETDURATION, in seconds
	LowLatency      bool    `json:"lowLatency"` // it has low-latency server control
	Discontinuities int     `json:"discontinuities"`
	Ended           bool    `json:"ended"`

	// PartLimitIgnored reports that hls-parser rejected the playlist because more than three
	// segments have parts, and that the playlist was parsed again without the older parts. The
	// rejection is a false alarm. The specification limits the listed parts by time, so short
	// segments can exceed that count.
	PartLimitIgnored bool `json:"setAside"`
}

// MP4Result is what mp4box found in a FragmentedMP4.
type MP4Result struct {
	Errors    []string `json:"complaints"` // includes gaps and overlaps in decode times
	Fragments int      `json:"fragments"`
	Tracks    []Track  `json:"tracks"`
}

// Track is a track of a FragmentedMP4.
type Track struct {
	ID          uint32 `json:"id"`
	Codec       string `json:"codec"`
	Timescale   uint32 `json:"timescale"`
	Width       int    `json:"width"` // of video
	Height      int    `json:"height"`
	SampleRate  int    `json:"rate"`  // of audio, in Hz
	FirstDTS    int64  `json:"first"` // decode time of the first sample, in the timescale
	Samples     int    `json:"samples"`
	SyncSamples int    `json:"sync"`     // samples that a decoder may start at
	Duration    int64  `json:"duration"` // of all samples, in the timescale
}

// Results holds the parsers' results, in the order of the inputs.
type Results struct {
	HLSParser  []PlaylistResult `json:"hlsParser"`  // of the playlists, in strict mode
	M3U8Parser []PlaylistResult `json:"m3u8Parser"` // of the playlists
	MP4Box     []MP4Result      `json:"mp4Box"`     // of the FragmentedMP4 inputs
}

// ErrNotInstalled reports that the Node.js parsers are not installed.
var ErrNotInstalled = errors.New("the parsers are not installed: run make deps")

// Parse runs all parsers on the given playlists and MP4 files in one Node.js process.
func Parse(ctx context.Context, playlists []Playlist, movies []FragmentedMP4) (*Results, error) {
	dir := sourceDir()
	if _, err := os.Stat(filepath.Join(dir, "node_modules")); errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNotInstalled
	}
	// A nil slice would reach the script as null instead of an empty array.
	if playlists == nil {
		playlists = []Playlist{}
	}
	if movies == nil {
		movies = []FragmentedMP4{}
	}
	request, err := json.Marshal(struct {
		Playlists []Playlist      `json:"playlists"`
		Movies    []FragmentedMP4 `json:"movies"`
	}{playlists, movies})
	if err != nil {
		return nil, fmt.Errorf("encode parser input: %w", err)
	}
	cmd := exec.CommandContext(ctx, "node", filepath.Join(dir, "judge.mjs"))
	cmd.Env = append(os.Environ(), "NODE_EXTRA_CA_CERTS=") // loading them doubles the start-up time
	cmd.Stdin = bytes.NewReader(request)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("run parsers (Node.js is required): %w: %s", err, stderr.Bytes())
	}
	var v Results
	if err := json.Unmarshal(stdout.Bytes(), &v); err != nil {
		return nil, fmt.Errorf("decode parser output: %w", err)
	}
	if len(v.HLSParser) != len(playlists) || len(v.M3U8Parser) != len(playlists) || len(v.MP4Box) != len(movies) {
		return nil, fmt.Errorf("parser output is incomplete: %s", stdout.Bytes())
	}
	return &v, nil
}

// sourceDir returns this package's source directory.
func sourceDir() string {
	return testenv.Path("internal/testkit/mediacheck")
}
