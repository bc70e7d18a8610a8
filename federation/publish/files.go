package publish

import (
	"shoal/federation/activitypub"
	"shoal/federation/links"
	"shoal/internal/catalog"
)

// mirrorLimitPercent is how much PeerTube will download when it mirrors a video. It is a percentage
// of the total size of the video's listed files.
const mirrorLimitPercent = 105

// files lists a replay's downloads: the main file, other resolutions and, if there is one, the
// audio-only file.
func (p *Publisher) files(v *catalog.Video) []activitypub.FileFacts {
	main := activitypub.FileFacts{URL: p.absoluteURL(links.File(v))}
	audio := activitypub.FileFacts{URL: p.absoluteURL(links.AudioFile(v))}
	var recordedBytes int64
	for _, r := range v.Recordings {
		recordedBytes += links.ShownBytes(v, r)
		if r.Height > main.Height {
			main.Width, main.Height, main.FPS = r.Width, r.Height, r.Rate
		}
	}
	if p.FileSizes != nil {
		main.Size, audio.Size = p.FileSizes(v)
	}
	if main.Size == 0 { // the size is unknown, so estimate it
		main.Size = recordedBytes
	}
	files := []activitypub.FileFacts{main}
	listedBytes := main.Size + audio.Size
	if p.Qualities != nil {
		for _, q := range p.Qualities(v) {
			files = append(files, activitypub.FileFacts{
				URL:    p.absoluteURL(links.File(q.Of(v))),
				Width:  q.Width,
				Height: q.Height,
				FPS:    q.FPS,
				Size:   q.Size,
			})
			listedBytes += q.Size
		}
	}
	if audio.Size > 0 {
		files = append(files, audio)
	}
	// A mirror downloads the recorded files, which have a header for every frame and so are larger
	// than the listed files. At low bit rates they exceed mirrorLimitPercent of the listed total.
	// The last file's listed size is therefore raised until the recorded files fit within that
	// limit.
	neededBytes := recordedBytes*100/mirrorLimitPercent + 1 // rounded up
	files[len(files)-1].Size += max(0, neededBytes-listedBytes)
	return files
}
