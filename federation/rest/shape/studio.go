package shape

import (
	"time"

	"shoal/internal/live/status"
	"shoal/internal/live/vitals"
)

// Studio is the status, health and settings of a stream, as shown to users who can manage it.
// Declared is true for a stream defined in the configuration file. Takeover is the policy for a
// second encoder; see LiveChange.
type Studio struct {
	Live          Live            `json:"live"`
	RTMPURL       string          `json:"rtmpUrl"`
	RTMPURLs      []string        `json:"rtmpUrls"`
	Endpoints     []Endpoint      `json:"endpoints" doc:"Other enabled protocols. Empty except for the stream's owner and administrators."`
	StreamKey     string          `json:"streamKey" doc:"Empty except for the stream's owner and administrators."`
	State         string          `json:"state" enum:"waiting,live,interrupted,ended,replay"`
	Since         *time.Time      `json:"since" doc:"Time of the last state change; null if unknown."`
	Encoder       string          `json:"encoder" doc:"Name reported by the encoder; empty if none is connected."`
	Protocol      string          `json:"protocol"`
	Session       *StudioSession  `json:"session"`
	Recording     StudioRecording `json:"recording"`
	Viewers       int             `json:"viewers"`
	Delivery      Delivery        `json:"delivery"`
	BitRate       int             `json:"bitRate" doc:"Bit rate over the last second, in bit/s."`
	FrameRate     float64         `json:"frameRate"`
	KeyInterval   float64         `json:"keyInterval" doc:"Seconds between keyframes; 0 if unknown."`
	Samples       []StudioSample  `json:"samples"`
	Findings      []Finding       `json:"findings"`
	Problems      []StudioProblem `json:"problems" doc:"The warnings and errors of this broadcast that its ingest node has seen, one per code."`
	Fallback      bool            `json:"fallback" doc:"The stream is live without a source, on its fallback."`
	Takeover      int64           `json:"takeover"`
	Permanent     bool            `json:"permanent"`
	SaveReplay    bool            `json:"saveReplay"`
	ReplayPrivacy int64           `json:"replayPrivacy"`
	Declared      bool            `json:"declared"`
	ReplayStatus
	NoQuorum bool `json:"noQuorum,omitempty" doc:"Whether the node is cut off from its cluster. Go live and End stream still work on it."`

	Status   status.StreamStatus `json:"status"`
	Internet *vitals.Internet    `json:"internet,omitempty" doc:"Present while a node that has a public server receives the stream."`

	EventSettings

	Schedules        []LiveSchedule `json:"schedules"`
	RehearsalRunning bool           `json:"rehearsalRunning" doc:"An encoder is connected in rehearsal. The session and health fields describe it."`

	BackupServers []BackupServer `json:"backupServers" doc:"The other nodes that are online and accept encoders."`
}

// Delivery counts a stream's viewers by transport, on all nodes.
type Delivery struct {
	HLS             int    `json:"hls" doc:"Includes viewers on remote instances."`
	WHEP            int    `json:"whep"`
	WebTransport    int    `json:"webTransport"`
	WebSocket       int    `json:"webSocket"`
	Mesh            int    `json:"mesh"`
	Icecast         int    `json:"icecast" doc:"Clients of /listen."`
	RTSP            int    `json:"rtsp"`
	Freezing        int    `json:"freezing" doc:"Viewers on any transport whose playback froze in the last 10 to 20 s. Only this site's player reports that."`
	SavedBitRate    int    `json:"savedBitRate" doc:"Bit/s that viewers receive from each other instead of from a node."`
	WHEPUnavailable string `json:"whepUnavailable,omitempty" enum:"disabled,b_frames,ffmpeg,codec,full" doc:"Why this node does not offer WHEP to new viewers."`
}

// StudioSession is the current or most recent broadcast.
type StudioSession struct {
	Start   time.Time `json:"start"`
	Seconds float64   `json:"seconds" doc:"Seconds since the broadcast started."`
}

// StudioRecording is the status of the recording.
type StudioRecording struct {
	On      bool    `json:"on" doc:"A recording is open. See status.recordingPause for whether it is paused."`
	Bytes   int64   `json:"bytes"`
	Seconds float64 `json:"seconds"`
	Error   string  `json:"error" doc:"Error that currently prevents recording; empty if there is none."`

	RewindOnly bool   `json:"rewindOnly" doc:"The recording is temporary, such as for rewind (DVR), and no replay will be kept."`
	FreeBytes  *int64 `json:"freeBytes,omitempty" doc:"How much more the ingest node can record; absent if unknown."`
}

// StudioSample measures one second of the incoming stream. BitRate is in bit/s.
type StudioSample struct {
	T       int64 `json:"t" doc:"Unix time in milliseconds."`
	BitRate int   `json:"bitRate"`
	Frames  int   `json:"frames"`
}

// Finding is a problem detected in the incoming stream.
type Finding struct {
	Code     string             `json:"code"`
	Severity string             `json:"severity" enum:"info,warning,error"`
	Since    time.Time          `json:"since"`
	Values   map[string]float64 `json:"values"`
	Text     string             `json:"text" doc:"Description of the problem and its remedy, in English."`
	Format   string             `json:"format,omitempty" doc:"The codec or pixel format at fault, such as MP3 or 4:4:4."`
	Items    []string           `json:"items,omitempty" doc:"What the problem is about, such as restream targets or languages."`
}

// StudioProblem is the latest occurrence of a finding, or of a lost connection (source_lost).
type StudioProblem struct {
	Finding
	Count int `json:"count" doc:"How often it has occurred."`
}

// StreamKey is the reply to resetting a stream key.
type StreamKey struct {
	StreamKey string `json:"streamKey"`
}
