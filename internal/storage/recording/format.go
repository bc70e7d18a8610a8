package recording

import (
	"slices"
	"strings"
	"time"

	"shoal/internal/media"
)

// Format is a pair of video and audio codecs, such as "avc1" and "mp4a.40.2". Players can play
// media of one Format as a single file, even if the resolution, video profile or sample rate
// changes. The codec of a missing track is "".
type Format struct {
	Video string `json:"video,omitempty"`
	Audio string `json:"audio,omitempty"`
}

// codecNames maps the codec identifiers in a Format to their common names.
var codecNames = map[string]string{
	"avc1": "H.264", "hvc1": "H.265", "av01": "AV1",
	"mp4a.40.2": "AAC", "mp4a.40.5": "HE-AAC", "mp4a.40.29": "HE-AAC v2", "mp4a.40.34": "MP3", "opus": "Opus",
}

// String returns the codecs' common names, such as "H.264, AAC".
func (f Format) String() string {
	var names []string
	for _, codec := range []string{f.Video, f.Audio} {
		if name, ok := codecNames[codec]; ok {
			names = append(names, name)
		} else if codec != "" {
			names = append(names, codec)
		}
	}
	return strings.Join(names, ", ")
}

// format returns the codecs of the run.
func (r *Run) format() (f Format) {
	for codec := range strings.SplitSeq(r.Codecs, ",") {
		if family, _, _ := strings.Cut(codec, "."); family == "mp4a" || family == "opus" {
			f.Audio = codec
		} else {
			f.Video = family
		}
	}
	return f
}

// includes reports whether, for every track in o, f has the same codec.
func (f Format) includes(o Format) bool {
	return (o.Video == "" || o.Video == f.Video) && (o.Audio == "" || o.Audio == f.Audio)
}

// Formats returns the formats of the main rendition in order of appearance. There is more than one
// format only if a codec changes. A run with only audio or only video belongs to every format with
// the same codec for that track.
func (r *Recording) Formats() (all []Format) {
	for _, run := range r.Runs(media.Main) {
		f := run.format()
		if slices.ContainsFunc(all, func(o Format) bool { return o.includes(f) }) || r.Len(run) == 0 {
			continue
		}
		// Look for a compatible format, whose codecs match wherever both formats have the track.
		i := slices.IndexFunc(all, func(o Format) bool {
			return (f.Video == "" || o.Video == "" || f.Video == o.Video) && (f.Audio == "" || o.Audio == "" || f.Audio == o.Audio)
		})
		if i < 0 {
			all = append(all, f)
		} else {
			// For each track, max picks the non-empty codec.
			all[i] = Format{max(all[i].Video, f.Video), max(all[i].Audio, f.Audio)}
		}
	}
	return all
}

// SourceDuration returns the duration of the main rendition's media that came from the stream's
// source. It leaves out the fallback, which is the video that plays while the source is
// disconnected. It also leaves out the runs that belong to the given format, which may be the zero
// Format.
func (r *Recording) SourceDuration(excluded Format) (d time.Duration) {
	for _, run := range r.Runs(media.Main) {
		if run.Feed != FeedFallback && !excluded.includes(run.format()) {
			d += r.runDuration(run)
		}
	}
	return d
}

// selects reports whether a section with this format includes a run. The last argument lists the
// runs of the main rendition. A run of another rendition is included if the main rendition is
// included at that run's first segment.
func (f Format) selects(run *Run, mainRuns []Run) bool {
	if f == (Format{}) {
		return true
	}
	if run.Rendition != media.Main {
		start := Position{run.Epoch, run.First}
		for i := range mainRuns {
			if i == 0 || (Position{mainRuns[i].Epoch, mainRuns[i].First}).compare(start) <= 0 {
				run = &mainRuns[i]
			}
		}
	}
	return f.includes(run.format())
}
