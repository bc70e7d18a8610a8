package mesh

import (
	"slices"
	"strings"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/relay/mesh/wire"
)

// feed turns a rendition's successive windows into playlist patches and part announcements.
type feed struct {
	holdBack       float64 // in part targets
	window         *live.Window
	playlist       []string
	seq            uint32 // sequence number of the next part to announce
	announcedBytes int64  // total size of all announced parts

	announced []*media.Part // the parts announced in the latest update
	init      *media.Init   // the Init of the last announced part
	// withInits holds the latest update's parts for peers that get no playlist. A part at which the
	// init segment changes carries the new one.
	withInits []wire.Part
}

// advance moves the feed to a new window, and returns the update that describes the change to
// peers.
func (f *feed) advance(window *live.Window) wire.Update {
	lines := f.playlistLines(window)
	u := wire.Update{Playlist: wire.Diff(f.playlist, lines)}
	if f.window != nil {
		u.Parts = f.announce(window)
	} else {
		// This is the first window. Its parts are not announced, only those that follow.
		f.init = window.Last().Init
	}
	f.window, f.playlist = window, lines
	return u
}

// playlistLines renders a window's playlist for the peers.
func (f *feed) playlistLines(window *live.Window) []string {
	holdBack := time.Duration(f.holdBack * float64(window.PartTarget))
	text := m3u8.AppendMedia(nil, &m3u8.MediaPlaylist{Window: window, PartHoldBack: holdBack})
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	// Remove the preload hint. The hinted part has no hash yet, so peers could not share it.
	return slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, "#EXT-X-PRELOAD-HINT:") })
}

// announce returns the new parts that can be shared. Players load all other parts over HTTP.
func (f *feed) announce(window *live.Window) (parts []wire.Part) {
	last := f.window.Last()
	f.announced, f.withInits = nil, nil
	for _, segment := range window.Segments {
		for i, p := range segment.Parts {
			alreadyAnnounced := segment.Number < last.Number || (segment.Number == last.Number && i < len(last.Parts))
			if alreadyAnnounced || p.Absent() || p.Size > wire.MaxPartSize {
				continue
			}
			parts = append(parts, f.announcePart(window, segment, p))
		}
	}
	return parts
}

// announcePart gives a part the next sequence number, and returns its announcement for the peers
// that get a playlist.
func (f *feed) announcePart(window *live.Window, segment *media.Segment, p *media.Part) wire.Part {
	var chunks [][]byte
	for _, c := range p.Chunks {
		chunks = append(chunks, c.Data)
	}
	name := m3u8.Name{
		Sort:      m3u8.PartFile,
		Rendition: window.Rendition,
		Epoch:     segment.Init.Epoch,
		Number:    p.Segment,
		Part:      p.Number,
	}
	part := wire.Part{Seq: f.seq, Name: name.String(), Hash: wire.Hash(chunks...)}
	withInit := part
	if segment.Init != f.init {
		f.init = segment.Init
		withInit.Init = f.describeInit(window)
	}
	f.withInits = append(f.withInits, withInit)
	f.announced = append(f.announced, p)
	f.seq++
	f.announcedBytes += int64(p.Size)
	return part
}

func (f *feed) describeInit(window *live.Window) *wire.Init {
	return &wire.Init{
		Codecs:     f.init.Codecs(window.Rendition),
		Data:       f.init.Data[window.Rendition],
		PartTarget: window.PartTarget.Milliseconds(),
	}
}
