package recording

import (
	"crypto/sha256"
	"math"
	"strings"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// Values of Run.Feed.
const (
	FeedSource   = "source"
	FeedFallback = "fallback"
)

// Run is a file of consecutive segments of one rendition that share an init segment. Their media
// sequence numbers increase by one.
type Run struct {
	Name string `json:"-"` // the files' name without extension; see the type Name

	Rendition media.RenditionID `json:"rendition"`
	Epoch     media.Epoch       `json:"epoch"`
	Index     uint32            `json:"init"` // number of the init segment within its epoch
	// Piece distinguishes runs with the same init segment; see Name.
	Piece uint32 `json:"piece"`
	// First is the media sequence number of the first segment.
	First uint64 `json:"first"`
	// Discontinuity is set if the first segment does not continue the previous run.
	Discontinuity bool `json:"discontinuity"`
	// Feed is the origin of the media: either the stream's source (FeedSource), or the fallback
	// video that plays while the source is disconnected (FeedFallback). Feed is empty if an older
	// release segmented or copied the run.
	Feed string `json:"feed,omitempty"`
	// RewindOnly is set if the broadcast saves no replay, so that the run must not be recovered.
	RewindOnly bool `json:"rewindOnly,omitempty"`
	// Language is set only in the runs of a language; see IsLanguage.
	Language media.Interpretation `json:"language,omitzero"`
	// DropoutOf is set in a recording of the fallback that filled a show's dropouts. It is the show's session.
	DropoutOf string `json:"dropoutOf,omitempty"`
	// Date is the wall-clock time that corresponds to Start, a decode time on the epoch's clock.
	Date  time.Time     `json:"date"`
	Start time.Duration `json:"start"` // in ns

	InitSize int64   `json:"initSize"` // size of the init segment at the start of the file
	Codecs   string  `json:"codecs"`   // the CODECS attribute (RFC 8216, section 4.3.4.2)
	Tracks   []Track `json:"tracks"`

	Width, Height      int     `json:"-"` // of the video, in pixels; 0 if unknown
	FrameRate          float64 `json:"-"` // as declared by the encoder; 0 if unknown
	HasVideo, HasAudio bool    `json:"-"`

	cut *runCut // set if a Section includes only a part of the recorded run
}

// Track describes a track of a run.
type Track struct {
	ID        uint32  `json:"id"`
	Kind      string  `json:"kind"`      // "video" or "audio"
	Timescale uint32  `json:"timescale"` // ticks per second
	Width     int     `json:"width,omitempty"`
	Height    int     `json:"height,omitempty"`
	FrameRate float64 `json:"frameRate,omitempty"`
	Channels  int     `json:"channels,omitempty"`
}

// Segment is one segment of a run. Its times match those in the live playlists.
type Segment struct {
	Number uint64 // media sequence number
	Offset int64  // position of the segment's first byte in the media file
	// Size is 0 for a gap, a period in which the rendition had no media (EXT-X-GAP).
	Size          int64
	Start         time.Duration // decode time on the epoch's clock
	Duration      time.Duration
	Date          time.Time
	Discontinuity bool // does not continue the previous segment, which is in another run
	Independent   bool // starts with a keyframe; always true without video
	Chunks        int  // moof+mdat pairs
	// SHA256 is the hash of the segment, with which a player can verify bytes from an untrusted
	// peer. It is zero for a gap.
	SHA256 [sha256.Size]byte
}

// RunOf describes the run that starts with the live segment s.
func RunOf(rendition media.RenditionID, s *media.Segment) Run {
	run := Run{
		Rendition: rendition, Epoch: s.Init.Epoch, Index: s.Init.Index, First: s.Number, Discontinuity: s.Discontinuity,
		Date: s.Init.Date, Start: s.Init.Start, InitSize: int64(len(s.Init.Data[rendition])), Codecs: s.Init.Codecs(rendition),
		Language: s.Init.Interpretation,
	}
	if s.Init.Reason == media.ReasonFallback {
		run.Feed = FeedFallback
	} else if s.Init.CountsFillers {
		// Mark the run as coming from the source only if the release that segmented it would have
		// marked fallback media. CountsFillers shows that, because older releases set neither it
		// nor ReasonFallback.
		run.Feed = FeedSource
	}
	for i := range s.Init.Tracks {
		t := &s.Init.Tracks[i]
		if !s.Init.Carries(rendition, t.ID) {
			continue
		}
		run.Tracks = append(run.Tracks, Track{
			ID: t.ID, Kind: t.Kind().String(), Timescale: t.Timescale,
			Width: t.Width, Height: t.Height, FrameRate: t.FrameRate, Channels: t.Channels,
		})
	}
	// Init.Segment is the first segment that uses this init segment. A run that starts later needs
	// a piece number, so that its name differs from that of the first run.
	if s.Number != s.Init.Segment {
		run.Piece = pieceAt(s.Number)
	}
	run.deriveFields()
	return run
}

// pieceAt returns Run.Piece for a run that starts at the given segment number. It applies to every
// run of an init segment except the first run.
func pieceAt(first uint64) uint32 { return uint32(min(first, math.MaxUint32)) }

func (r *Run) name() Name {
	return Name{Rendition: r.Rendition, Epoch: r.Epoch, Index: r.Index, Piece: r.Piece}
}

// deriveFields sets the fields that the header does not store, such as Name and Width.
func (r *Run) deriveFields() {
	r.Name = r.name().String()
	if v := r.track(media.Video); v != nil {
		r.HasVideo, r.Width, r.Height, r.FrameRate = true, v.Width, v.Height, v.FrameRate
	}
	r.HasAudio = r.track(media.Audio) != nil
}

// overhang returns the time between decoding and presenting a chunk's last frame. That time extends
// the run, so a download starts the next run correspondingly later. The result is 0 except for
// H.265. H.264 runs end with repeated frames that cover the delay, and other codecs have no
// composition offsets.
func (r *Run) overhang(f *fragment) time.Duration {
	v := r.track(media.Video)
	if v == nil || f.track != v.ID || !strings.Contains(r.Codecs, "hvc1") {
		return 0
	}
	return media.TicksToDuration(int64(max(0, f.sample(f.samples-1).offset)), v.Timescale)
}

// UsesTS reports whether replay playlists offer the run's segments as MPEG-TS instead of MP4. That
// is the case for MP3 without video.
func (r *Run) UsesTS() bool { return len(r.Tracks) == 1 && m3u8.UsesTS(r.Rendition, r.Codecs) }

// track returns the first track of kind k, or nil.
func (r *Run) track(k media.Kind) *Track {
	for i := range r.Tracks {
		if r.Tracks[i].Kind == k.String() {
			return &r.Tracks[i]
		}
	}
	return nil
}

// date converts a decode time to wall-clock time.
func (r *Run) date(start time.Duration) time.Time { return r.Date.Add(start - r.Start) }
