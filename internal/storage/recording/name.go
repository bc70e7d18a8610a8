package recording

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// Extensions of a run's two files.
const (
	mediaExt = ".mp4"
	indexExt = ".idx"
)

// Name identifies a run. Its string form is the name of the run's files, without the extension:
//
//	main-7-init0      init segment 0 of epoch 7
//	main-7-init0.57   a later run with the same init segment, starting at segment 57
//
// Files with the same name have the same bytes on every node, up to the length of the shorter file.
type Name struct {
	Rendition media.RenditionID
	Epoch     media.Epoch
	Index     uint32 // number of the init segment within its epoch
	Piece     uint32 // 0 for an init segment's first run; otherwise its first segment number
}

// String returns the init segment's name (see m3u8.Name) without its extension, followed by a dot
// and n.Piece if n.Piece is not 0.
func (n Name) String() string {
	init := m3u8.Name{Sort: m3u8.InitFile, Rendition: n.Rendition, Epoch: n.Epoch, Number: uint64(n.Index)}.String()
	s := strings.TrimSuffix(init, mediaExt)
	if n.Piece > 0 {
		s += "." + strconv.FormatUint(uint64(n.Piece), 10)
	}
	return s
}

// ParseName is the inverse of String, and accepts no other spelling.
func ParseName(s string) (Name, bool) {
	stem, piece := s, uint64(0)
	// An epoch's node ID may contain dots, so only a dot after the last dash introduces a piece
	// number.
	if at, dash := strings.LastIndexByte(s, '.'), strings.LastIndexByte(s, '-'); at > dash {
		var ok bool
		if piece, ok = m3u8.ParseNumber(s[at+1:], math.MaxUint32); !ok || piece == 0 {
			return Name{}, false
		}
		stem = s[:at]
	}
	init, ok := m3u8.ParseName(stem + mediaExt)
	if !ok || init.Sort != m3u8.InitFile {
		return Name{}, false
	}
	return Name{Rendition: init.Rendition, Epoch: init.Epoch, Index: uint32(init.Number), Piece: uint32(piece)}, true
}

// Compare orders names by rendition, epoch, init segment and piece.
func (n Name) Compare(o Name) int {
	return cmp.Or(
		strings.Compare(string(n.Rendition), string(o.Rendition)),
		n.Epoch.Compare(o.Epoch), cmp.Compare(n.Index, o.Index), cmp.Compare(n.Piece, o.Piece),
	)
}
