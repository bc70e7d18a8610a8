package m3u8

import (
	"math"
	"strconv"
	"strings"

	"shoal/internal/media"
)

// The kinds of media files.
const (
	InitFile FileKind = iota + 1
	SegmentFile
	PartFile
	MergedFile // the concatenation of two or more segments
)

// FileKind is a kind of media file.
type FileKind uint8

// Name is the file name of a stream's init segment, segment or part. It is unique within the
// stream, so the viewer mesh, recordings and other nodes can use it without a directory:
//
//	main-7-init0.mp4        init segment 0 of epoch 7
//	main-7-123.mp4          segment 123
//	main-7-123.4.mp4        part 4 of segment 123
//	main-7-123x4.mp4        segments 123 to 126
//	main-7.2.node-123.mp4   segment 123 of a provisional epoch
type Name struct {
	Sort      FileKind          // the kind of file
	Rendition media.RenditionID // letters and digits
	Epoch     media.Epoch
	Number    uint64 // media sequence number, or an init's index in the epoch
	Part      uint32 // a part's number in its segment, or a MergedFile's segment count
}

// MaxMergedSegments is the maximum number of segments in a MergedFile: about a minute.
const MaxMergedSegments = 25

// SegmentName returns the name of count consecutive segments as one file.
func SegmentName(r media.RenditionID, e media.Epoch, first uint64, count uint32) Name {
	if count > 1 {
		return Name{MergedFile, r, e, first, count}
	}
	return Name{Sort: SegmentFile, Rendition: r, Epoch: e, Number: first}
}

// Split returns the names of a MergedFile's segments. For any other kind of file, it returns only
// n.
func (n Name) Split() []Name {
	if n.Sort != MergedFile {
		return []Name{n}
	}
	all := make([]Name, n.Part)
	for i := range all {
		all[i] = SegmentName(n.Rendition, n.Epoch, n.Number+uint64(i), 1)
	}
	return all
}

// Append appends the name to dst. The epoch's node must consist of unreserved URI characters (RFC
// 3986, section 2.3), and the rendition must consist of letters and digits.
func (n Name) Append(dst []byte) []byte {
	dst = append(dst, n.Rendition...)
	dst = append(dst, '-')
	dst = appendEpoch(dst, n.Epoch)
	dst = append(dst, '-')
	if n.Sort == InitFile {
		dst = append(dst, "init"...)
	}
	dst = strconv.AppendUint(dst, n.Number, 10)
	if n.Sort == PartFile {
		dst = append(dst, '.')
		dst = strconv.AppendUint(dst, uint64(n.Part), 10)
	}
	if n.Sort == MergedFile {
		dst = strconv.AppendUint(append(dst, 'x'), uint64(n.Part), 10)
	}
	return append(dst, extension...)
}

// String returns the file name.
func (n Name) String() string { return string(n.Append(nil)) }

const extension = ".mp4"

// appendEpoch is like media.Epoch.String but does not allocate.
func appendEpoch(dst []byte, e media.Epoch) []byte {
	dst = strconv.AppendUint(dst, e.N, 10)
	if e.P != 0 { // a provisional epoch, which was claimed without quorum
		dst = append(dst, '.')
		dst = strconv.AppendUint(dst, uint64(e.P), 10)
		dst = append(dst, '.')
		dst = append(dst, e.Node...)
	}
	return dst
}

// ParseName is the inverse of Append. It accepts no other spelling, so that each file has one URL
// and is cached once. The result's strings alias s.
func ParseName(s string) (n Name, ok bool) {
	s, ok = strings.CutSuffix(s, extension)
	if !ok {
		return Name{}, false
	}
	rendition, s, ok := strings.Cut(s, "-")
	if !ok || !alphanumeric(rendition) {
		return Name{}, false
	}
	n.Rendition = media.RenditionID(rendition)
	// A node ID may contain dashes, so split at the last one.
	at := strings.LastIndexByte(s, '-')
	if at < 0 {
		return Name{}, false
	}
	epoch, file := s[:at], s[at+1:]
	if n.Epoch, ok = parseEpoch(epoch); !ok {
		return Name{}, false
	}
	if index, isInit := strings.CutPrefix(file, "init"); isInit {
		n.Sort = InitFile
		n.Number, ok = ParseNumber(index, math.MaxUint32)
		return n, ok
	}
	if first, count, isMerged := strings.Cut(file, "x"); isMerged {
		n.Number, ok = ParseNumber(first, math.MaxInt64)
		c, valid := ParseNumber(count, MaxMergedSegments)
		n.Sort, n.Part = MergedFile, uint32(c)
		return n, ok && valid && c > 1
	}
	segment, part, isPart := strings.Cut(file, ".")
	n.Sort = SegmentFile
	if n.Number, ok = ParseNumber(segment, math.MaxUint64); !ok {
		return Name{}, false
	}
	if isPart {
		n.Sort = PartFile
		var p uint64
		p, ok = ParseNumber(part, math.MaxUint32)
		n.Part = uint32(p)
	}
	return n, ok
}

// parseEpoch parses "N", or "N.P.node" for a provisional epoch.
func parseEpoch(s string) (e media.Epoch, ok bool) {
	claims, s, provisional := strings.Cut(s, ".")
	if e.N, ok = ParseNumber(claims, math.MaxUint64); !ok || !provisional {
		return e, ok
	}
	p, node, ok := strings.Cut(s, ".")
	if !ok || !unreserved(node) {
		return e, false
	}
	n, ok := ParseNumber(p, math.MaxUint32)
	e.P, e.Node = uint32(n), node
	return e, ok && n > 0
}

// ParseNumber parses a decimal integer from 0 to limit, with no sign or leading zeros.
func ParseNumber(s string, limit uint64) (n uint64, ok bool) {
	if s == "" || len(s) > 1 && s[0] == '0' {
		return 0, false
	}
	for i := range len(s) {
		c := uint64(s[i]) - '0'
		if c > 9 || n > (math.MaxUint64-c)/10 {
			return 0, false
		}
		n = n*10 + c
	}
	return n, n <= limit
}

// IsRendition reports whether s is a valid rendition name.
func IsRendition(s string) bool { return alphanumeric(s) }

func alphanumeric(s string) bool {
	for i := range len(s) {
		if !isAlphanumeric(s[i]) {
			return false
		}
	}
	return s != ""
}

func unreserved(s string) bool {
	for i := range len(s) {
		if c := s[i]; !isAlphanumeric(c) && c != '-' && c != '.' && c != '_' && c != '~' {
			return false
		}
	}
	return s != ""
}

func isAlphanumeric(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}
