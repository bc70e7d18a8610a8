package federation

import (
	"slices"

	"shoal/cluster/state"
	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/storage/replica"
)

// Downloads computes the download sizes of replays. Its Movies field is the source of MP4
// downloads, which reads each replay's index either locally or from another node.
type Downloads struct {
	Movies *replica.MediaInfo
	// Cluster shows whether every node serves web videos. If it is nil, none are offered.
	Cluster interface{ Versions() state.Versions }
}

// Size returns the size in bytes of a replay's main download, or 0 if it is unknown. It implements
// rest.Downloads.
func (d Downloads) Size(v *catalog.Video) int64 {
	main, _ := d.FileSizes(v)
	return main
}

// FileSizes returns the sizes in bytes of a replay's main and audio-only downloads. Both are 0
// unless the replay has exactly one recording. It implements Options.FileSizes.
func (d Downloads) FileSizes(v *catalog.Video) (main, audio int64) {
	if len(v.Recordings) != 1 {
		return 0, 0
	}
	sizes := d.Movies.Sizes(v.Recordings[0].Session)
	return sizes.Main, sizes.Audio
}

// WebVideoSizes is like FileSizes, for a replay's web videos. Those are ordinary (progressive) MP4
// files, whereas the files of FileSizes are fragmented. The ok result is false until every node
// runs release 0.7.0 or later and can serve them. It implements rest.WebVideoDownloads.
func (d Downloads) WebVideoSizes(v *catalog.Video) (main, audio int64, ok bool) {
	if d.Cluster == nil || d.Cluster.Versions().Commands < state.CommandSet070 {
		return 0, 0, false
	}
	if len(v.Recordings) != 1 {
		return 0, 0, true
	}
	sizes := d.Movies.Sizes(v.Recordings[0].Session)
	return sizes.ProgressiveMain, sizes.ProgressiveAudio, true
}

// IsMP3 reports whether a replay's audio is MP3. It also reports true for an audio-only replay that
// cannot be read right now, because MP3 cannot be ruled out. It implements Options.IsMP3.
func (d Downloads) IsMP3(v *catalog.Video) bool {
	return slices.ContainsFunc(v.Recordings, func(r catalog.Recording) bool {
		sizes := d.Movies.Sizes(r.Session)
		isUnreadable := sizes.Main == 0
		return sizes.MP3 || isUnreadable && !r.HasVideo
	})
}

// Qualities lists the downloads of a replay's lower qualities. It implements rest.QualityDownloads.
func (d Downloads) Qualities(v *catalog.Video) (all []links.Quality) {
	if len(v.Recordings) == 1 {
		for _, q := range d.Movies.Sizes(v.Recordings[0].Session).Qualities {
			all = append(all, links.Quality(q))
		}
	}
	return all
}

// MediaMissing reports whether no reachable node or bucket has the media of a replay or upload.
func (d Downloads) MediaMissing(v *catalog.Video) bool { return d.Movies.MediaMissing(v) }

// awaitsSplit reports whether a replay's recording changes format partway and has not been split at
// that change yet. Until then, its file plays wrongly from the change on. Feeds leave such a replay
// out, because a podcast app would keep the faulty file.
func (d Downloads) awaitsSplit(v *catalog.Video) bool {
	return len(v.Recordings) == 1 && d.Movies.Sizes(v.Recordings[0].Session).Mixed
}
