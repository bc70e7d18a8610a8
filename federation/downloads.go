package federation

import (
	"slices"

	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/storage/replica"
)

// Downloads computes the download sizes of replays. It reads each replay's index, either locally or
// from the node that would serve the replay.
type Downloads struct{ Movies *replica.Movies }

// Size implements rest.Downloads.
func (d Downloads) Size(v *catalog.Video) int64 {
	main, _ := d.FileSizes(v)
	return main
}

// FileSizes implements Options.FileSizes.
func (d Downloads) FileSizes(v *catalog.Video) (main, audio int64) {
	if len(v.Recordings) != 1 {
		return 0, 0
	}
	sizes := d.Movies.Sizes(v.Recordings[0].Session)
	return sizes.Main, sizes.Audio
}

// IsMP3 implements Options.IsMP3.
func (d Downloads) IsMP3(v *catalog.Video) bool {
	return slices.ContainsFunc(v.Recordings, func(r catalog.Recording) bool {
		sizes := d.Movies.Sizes(r.Session)
		return sizes.MP3 || sizes.Main == 0 && !r.HasVideo
	})
}

// Qualities implements rest.QualityDownloads.
func (d Downloads) Qualities(v *catalog.Video) (all []links.Quality) {
	if len(v.Recordings) == 1 {
		for _, q := range d.Movies.Sizes(v.Recordings[0].Session).Qualities {
			all = append(all, links.Quality(q))
		}
	}
	return all
}
