package recording

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"shoal/internal/media"
)

// Format is a pair of video and audio codecs, such as "avc1" and "mp4a.40.2". Players can play
// media of one Format as a single file, even if the resolution or video profile changes. The codec
// of a missing track is "".
type Format struct {
	Video string `json:"video,omitempty"`
	Audio string `json:"audio,omitempty"`
	// AAC is zero for other codecs. With AAC, the zero value matches any configuration, as in the
	// formats that releases up to 0.5.0 stored.
	AAC AACConfig `json:"aac,omitzero"`
}

// AACConfig holds the parameters that AAC frames do not carry, unlike those of MP3 and Opus. ffmpeg
// reads them only from a file's first sample description, and so do the programs built on it.
type AACConfig struct {
	SampleRate int `json:"sampleRate"` // decoded, in Hz
	Channels   int `json:"channels"`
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

// format returns the run's format. The fallback video plays while the stream's source is
// disconnected. For its runs, AAC stays zero and so matches any configuration. A short dropout of the
// source therefore does not split a replay; see isMutedIn.
func (r *Run) format() (f Format) {
	for codec := range strings.SplitSeq(r.Codecs, ",") {
		if family, _, _ := strings.Cut(codec, "."); family == "mp4a" || family == "opus" {
			f.Audio = codec
		} else {
			f.Video = family
		}
	}
	if r.Feed != FeedFallback {
		f.AAC = r.aacConfig()
	}
	return f
}

// aacConfig returns the zero value unless the run has AAC.
func (r *Run) aacConfig() (c AACConfig) {
	t := r.track(media.Audio)
	if t == nil {
		return c
	}
	for codec := range strings.SplitSeq(r.Codecs, ",") {
		switch codec {
		case "mp4a.40.2":
			c.SampleRate = int(t.Timescale)
		case "mp4a.40.5", "mp4a.40.29": // the timescale is the rate of HE-AAC's core
			c.SampleRate = 2 * int(t.Timescale)
		}
	}
	if c.SampleRate != 0 {
		c.Channels = t.Channels
	}
	return c
}

// downloadAudio returns the AAC configuration for a download of the given runs. That is the
// configuration of the first AAC run from the stream's source. If all AAC runs are from the
// fallback video, it is that of the first of them.
func (r *Recording) downloadAudio(runs []Run) (fallback AACConfig) {
	for _, run := range runs {
		c := run.aacConfig()
		if c == (AACConfig{}) || r.Len(run) == 0 {
			continue
		}
		if run.Feed != FeedFallback {
			return c
		}
		fallback = cmp.Or(fallback, c)
	}
	return fallback
}

// isMutedIn reports whether a download with the given AAC configuration has silence instead of the
// run's audio. That applies to a run of the fallback video with a different configuration, because
// players would decode its audio wrongly, and the rest of the file too.
func (r *Run) isMutedIn(download AACConfig) bool {
	return r.Feed == FeedFallback && !matches(r.aacConfig(), download)
}

// matches reports whether two values are equal, or one of them is zero.
func matches[T comparable](a, b T) bool {
	var zero T
	return a == b || a == zero || b == zero
}

// includes reports whether, for every track in o, f has the same codec and configuration. Unlike
// Fits, it is false if o has a track that f lacks.
func (f Format) includes(o Format) bool {
	return (o.Video == "" || o.Video == f.Video) && (o.Audio == "" || o.Audio == f.Audio) && matches(f.AAC, o.AAC)
}

// Fits reports whether media of both formats can be one file: they agree wherever both have a value.
func (f Format) Fits(o Format) bool {
	return matches(f.Video, o.Video) && matches(f.Audio, o.Audio) && matches(f.AAC, o.AAC)
}

// with returns f, with the values that it lacks taken from o.
func (f Format) with(o Format) Format {
	return Format{Video: cmp.Or(f.Video, o.Video), Audio: cmp.Or(f.Audio, o.Audio), AAC: cmp.Or(f.AAC, o.AAC)}
}

// Formats returns the formats of the main rendition in order of appearance. There is more than one
// format only if a codec or the AAC configuration changes. A run with only audio or only video
// belongs to every format with the same codec for that track.
func (r *Recording) Formats() (all []Format) {
	for _, run := range r.Runs(media.Main) {
		f := run.format()
		// f is already listed if an earlier format agrees with it and has every value that f has.
		// Otherwise f either fills in the missing values of a format that it fits, or is a new
		// format.
		isListed := slices.ContainsFunc(all, func(o Format) bool { return o.with(f) == o && o.Fits(f) })
		if isListed || r.Len(run) == 0 {
			continue
		}
		if i := slices.IndexFunc(all, f.Fits); i >= 0 {
			all[i] = all[i].with(f)
		} else {
			all = append(all, f)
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

// selects reports whether a Section with this format includes a run. mainRuns lists the
// runs of the main rendition. A run of another rendition is included if the main rendition is
// included at that run's first segment.
func (f Format) selects(run *Run, mainRuns []Run) bool {
	if f == (Format{}) {
		return true
	}
	if run.Rendition != media.Main {
		run = mainRunAt(run, mainRuns)
	}
	return f.includes(run.format())
}

// mainRunAt returns the last of the main rendition's runs that starts no later than run, or else
// the first one. It returns run itself if the main rendition has no runs.
func mainRunAt(run *Run, mainRuns []Run) *Run {
	start := Position{Epoch: run.Epoch, Number: run.First}
	found := run
	for i := range mainRuns {
		mainStart := Position{Epoch: mainRuns[i].Epoch, Number: mainRuns[i].First}
		if i == 0 || mainStart.compare(start) <= 0 {
			found = &mainRuns[i]
		}
	}
	return found
}
