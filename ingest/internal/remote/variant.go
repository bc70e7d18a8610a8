package remote

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/media/charset"
)

const (
	maxVariants = 256
	// maxCandidates is how many of the best variants are tried.
	maxCandidates = 16
)

// variant is one way to read an HLS stream: a quality, or a backup of one.
type variant struct {
	id        string     // its place in the order of preference, which outlasts its URLs
	rank      []int      // its quality, which a backup shares; see isBetterThan
	depth     int        // the number of multivariant playlists that lead to it
	playlists []*url.URL // the main one, and any separate audio
	variables variables  // those that its playlists may import

	// The other fields belong to the selector.
	nested   []*variant // set if the main playlist is itself a multivariant playlist
	observed [2]observation
	err      error // of the latest probe
}

// isBetterThan compares two variants by rank (see streamInfo.rank). A nested variant's rank is its
// parent's rank followed by its own, so only the length that both ranks have is compared.
func (v *variant) isBetterThan(other *variant) bool {
	n := min(len(v.rank), len(other.rank))
	return slices.Compare(v.rank[:n], other.rank[:n]) > 0
}

func sameVariant(a, b *variant) bool {
	sameURL := func(a, b *url.URL) bool { return a.String() == b.String() }
	return slices.EqualFunc(a.playlists, b.playlists, sameURL) && maps.Equal(a.variables, b.variables)
}

// leaves returns the variants to try, with nested ones in place of their parents.
func leaves(variants []*variant) (all []*variant) {
	for _, v := range variants {
		if v.nested == nil {
			all = append(all, v)
		}
		all = append(all, leaves(v.nested)...)
	}
	return all[:min(len(all), maxCandidates)]
}

func isMultivariant(text string) bool { return strings.Contains(text, "#EXT-X-STREAM-INF:") }

// loadPlaylist downloads one of a variant's playlists.
func (s *Source) loadPlaylist(ctx context.Context, v *variant, index int) (text string, at location, err error) {
	// The empty resource resolves to the base URL itself.
	data, final, err := s.client.download(ctx, location{base: v.playlists[index]}, resource{}, playlistFile.forReader(index), nil)
	if err != nil {
		return "", location{}, err
	}
	text = string(charset.DecodeUnicode(data))
	defined, err := parseVariables(text, final, v.variables)
	return text, location{base: final, variables: defined}, err
}

// listVariants returns the usable variants of parent's multivariant playlist, the best first.
// parent is an empty variant at the top level. Entries with a bad URL are left out, and their error
// is returned only if none remains.
func (s *Source) listVariants(ctx context.Context, text string, at location, parent *variant) ([]*variant, error) {
	infos, err := parseVariants(text, s.opts.MaxHeight, s.opts.MaxBitRate)
	var variants []*variant
	for i, info := range infos {
		playlists, urlErr := s.playlistURLs(ctx, info, at)
		if urlErr != nil {
			err = cmp.Or(err, urlErr)
			continue
		}
		// A nested variant without separate audio inherits its parent's audio playlist.
		if len(playlists) < len(parent.playlists) {
			playlists = append(playlists, parent.playlists[1])
		}
		variants = append(variants, &variant{
			id:        parent.id + "/" + strconv.Itoa(i),
			rank:      slices.Concat(parent.rank, info.rank(s.opts.MaxHeight, s.opts.MaxBitRate)),
			depth:     parent.depth + 1,
			playlists: playlists,
			variables: at.variables,
		})
	}
	if variants == nil {
		return nil, err
	}
	return variants, nil
}

func (s *Source) playlistURLs(ctx context.Context, info streamInfo, at location) (urls []*url.URL, err error) {
	uris := []string{info.uri}
	isMuted := s.opts.Mute && info.hasVideo()
	if info.audioURI != "" && !isMuted {
		uris = append(uris, info.audioURI)
	}
	for _, uri := range uris {
		u, err := at.resolve(uri, playlistFile)
		if err != nil {
			return nil, err
		}
		if s.client.isOwn(ctx, u.Path) {
			return nil, errOwn
		}
		urls = append(urls, u)
	}
	return urls, nil
}

// streamInfo is an entry of a multivariant playlist.
type streamInfo struct {
	uri, codecs, audioGroup string
	audioURI                string // set if the audio is separate
	height, bitRate         int
}

var videoCodec = regexp.MustCompile(`avc[13]|hvc1|hev1|av01|vp09|dvh`)

func (v streamInfo) hasVideo() bool { return v.height > 0 || videoCodec.MatchString(v.codecs) }

func (v streamInfo) isAudioOnly() bool { return v.codecs != "" && !v.hasVideo() }

func (v streamInfo) exceeds(maxHeight, maxBitRate int) bool {
	tooTall := maxHeight > 0 && v.height > maxHeight
	tooFast := maxBitRate > 0 && v.bitRate > maxBitRate
	return tooTall || tooFast
}

// rank orders variants: those with video first, then those that every browser plays, and then the
// best within the limits, or else the smallest.
func (v streamInfo) rank(maxHeight, maxBitRate int) []int {
	var video, h264, noDolby int
	if v.hasVideo() {
		video = 2
	} else if v.codecs == "" { // unknown
		video = 1
	}
	if v.codecs == "" || strings.Contains(v.codecs, "avc") {
		h264 = 1
	}
	if !strings.Contains(v.codecs, "c-3") { // Dolby audio is ac-3 or ec-3
		noDolby = 1
	}
	withinLimits, height, bitRate := 1, v.height, v.bitRate
	if v.exceeds(maxHeight, maxBitRate) {
		withinLimits = 0
		height, bitRate = -height, -bitRate // so that the smallest wins
	}
	// The elements are compared in order, and higher is better.
	return []int{video, h264, noDolby, withinLimits, height, bitRate}
}

// parseVariants returns a multivariant playlist's best variant, followed by those that may replace it.
func parseVariants(text string, maxHeight, maxBitRate int) ([]streamInfo, error) {
	var variants []streamInfo
	var next *streamInfo         // an entry that waits for its URI, which is on a line of its own
	audio := map[string]string{} // URIs by group
	for line := range lines(text) {
		tag, value, _ := strings.Cut(line, ":")
		switch {
		case len(variants)+len(audio) > maxVariants:
			return nil, fail(reasonTooLarge, "the playlist has more than %d variants", maxVariants)
		case tag == "#EXT-X-MEDIA":
			a := attributes(value)
			// Of a group's audio playlists, use the default one, or else the first.
			group := a["GROUP-ID"]
			_, known := audio[group]
			if a["TYPE"] == "AUDIO" && (!known || a["DEFAULT"] == "YES") {
				audio[group] = a["URI"]
			}
		case tag == "#EXT-X-STREAM-INF":
			next = parseStreamInfo(value)
		case line[0] != '#' && next != nil:
			next.uri = line
			variants, next = append(variants, *next), nil
		}
	}
	if len(variants) == 0 {
		return nil, ErrOffline
	}
	// Give each variant the separate audio playlist of its group, unless the variant is that
	// playlist itself or has only audio.
	for i, v := range variants {
		if uri := audio[v.audioGroup]; uri != v.uri && !v.isAudioOnly() {
			variants[i].audioURI = uri
		}
	}
	return candidates(variants, maxHeight, maxBitRate), nil
}

// parseStreamInfo reads the attributes of an EXT-X-STREAM-INF tag. Missing numbers are 0.
func parseStreamInfo(text string) *streamInfo {
	a := attributes(text)
	info := &streamInfo{codecs: a["CODECS"], audioGroup: a["AUDIO"]}
	info.bitRate, _ = strconv.Atoi(cmp.Or(a["AVERAGE-BANDWIDTH"], a["BANDWIDTH"]))
	width, height, _ := strings.Cut(a["RESOLUTION"], "x")
	w, _ := strconv.Atoi(width)
	h, _ := strconv.Atoi(height)
	info.height = min(w, h) // portrait video is named by its width
	return info
}

// candidates sorts variants by rank. It leaves out those that lack video or exceed the limits,
// unless the best one does too.
func candidates(variants []streamInfo, maxHeight, maxBitRate int) []streamInfo {
	slices.SortStableFunc(variants, func(a, b streamInfo) int {
		return slices.Compare(b.rank(maxHeight, maxBitRate), a.rank(maxHeight, maxBitRate))
	})
	best := variants[0]
	variants = slices.DeleteFunc(variants, func(v streamInfo) bool {
		lacksVideo := v.isAudioOnly() && !best.isAudioOnly()
		exceedsLimits := v.exceeds(maxHeight, maxBitRate) && !best.exceeds(maxHeight, maxBitRate)
		return lacksVideo || exceedsLimits
	})
	return variants[:min(len(variants), maxCandidates)]
}
