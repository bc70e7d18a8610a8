package rotation

import (
	"hash/crc32"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
)

// The shuffle in this file plays every track of a list once before it repeats any, and keeps the
// tracks of one artist apart. It stores no shuffled order. Instead, the History numbers all played
// tracks 1, 2, 3 and so on, and remembers each video's latest number, called its turn (0 if it has
// never played). A round is one pass through the list, and is identified by the last turn before it
// began. A track has therefore yet to play in a round if turn <= round.

// List is an immutable sequence of tracks.
type List struct {
	tracks       []Track
	maxPerArtist int
}

// NewList returns a List that owns tracks.
func NewList(tracks []Track) *List {
	l, counts := &List{tracks: tracks}, map[uint32]int{}
	for _, t := range tracks {
		if t.Artist != 0 {
			counts[t.Artist]++
			l.maxPerArtist = max(l.maxPerArtist, counts[t.Artist])
		}
	}
	return l
}

// ArtistKey identifies the first artist of a credit. It is 0 for an unknown artist.
func ArtistKey(credit string) uint32 {
	credit = strings.ToLower(credit)
	for _, separator := range []string{", ", "; ", " feat. ", " ft. ", " featuring "} {
		credit, _, _ = strings.Cut(credit, separator)
	}
	return crc32.ChecksumIEEE([]byte(strings.TrimSpace(credit)))
}

// Len returns the number of tracks.
func (l *List) Len() int { return len(l.tracks) }

// At returns a track.
func (l *List) At(i int) Track { return l.tracks[i] }

// Index returns the position of a video, or -1.
func (l *List) Index(video int64) int {
	return slices.IndexFunc(l.tracks, func(t Track) bool { return t.Video == video })
}

// after returns the index that follows a cursor, or Len. The list may have been edited meanwhile.
func (l *List) after(c Cursor) int {
	if c.Index < l.Len() && l.tracks[c.Index].Video == c.Video {
		return c.Index + 1
	}
	if i := l.Index(c.Video); i >= 0 {
		return i + 1
	}
	// The cursor's video was removed, so its successor has moved up to its index.
	return min(c.Index, l.Len())
}

func (l *List) moveTo(c Cursor, i int) Cursor {
	c.Index, c.Video = i, l.tracks[i].Video
	return c
}

// remainder describes the tracks that a round has yet to play. A round is one shuffled pass through
// the list, and a turn is the sequence number under which a track was last played.
type remainder struct {
	count int
	// recentAfter is the turn after which a track counts as recently played. It lies halfway
	// between the oldest turn of the remaining tracks and the newest turn of the whole list. Recent
	// tracks get a penalty, so that the end of one round does not return at the start of the next.
	recentAfter uint32
	// majority is an artist who has most of the tracks, and so needs every second turn, or 0.
	majority uint32
}

func (l *List) remainder(h *History, round uint32) (r remainder) {
	turns := turnReader{turns: h.turns}
	oldest, newest := uint32(math.MaxUint32), uint32(0)
	for i := range l.tracks {
		turn := turns.of(l.tracks[i].Video)
		newest = max(newest, turn)
		if turn <= round {
			r.count++
			if turn > 0 {
				oldest = min(oldest, turn)
			}
		}
	}
	r.recentAfter = uint32((uint64(oldest) + uint64(newest)) / 2)
	// With this many tracks left, no artist can have more than half of them.
	if r.count >= 2*l.maxPerArtist {
		return r
	}
	counts := map[uint32]int{}
	for _, t := range l.tracks {
		if turns.of(t.Video) <= round {
			counts[t.Artist]++
			if 2*counts[t.Artist] > r.count {
				r.majority = t.Artist
			}
		}
	}
	return r
}

// shuffle moves a cursor to a random track that its round has not played. If there is none, it
// starts a round of the tracks that were last played no later than turn nextRound.
func (l *List) shuffle(h *History, c Cursor, nextRound uint32) (_ Cursor, ok bool) {
	r := l.remainder(h, c.Round)
	if r.count == 0 {
		c.Round = nextRound
		r = l.remainder(h, c.Round)
		if r.count == 0 {
			return c, false
		}
	}
	// The seed ignores other lists, so that a jingle or a request does not reorder what follows.
	c.Count++
	random := rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(c.List))), c.Count))
	return l.moveTo(c, l.pick(h, c.Round, &r, random)), true
}

// pick returns the index of a track that the round has yet to play. It visits the tracks in a random
// order, and takes the first with the lowest penalty.
func (l *List) pick(h *History, round uint32, r *remainder, random *rand.Rand) (best int) {
	// The order is given by a random start and a random stride.
	n := l.Len()
	i := random.IntN(n)
	stride := 1 + random.IntN(n)
	for gcd(stride, n) != 1 { // or it would not visit every track
		stride++
	}
	turns := turnReader{turns: h.turns}
	leastPenalty := math.MaxInt
	for visited := 0; visited < n && leastPenalty > 0; visited++ {
		if turn := turns.of(l.tracks[i].Video); turn <= round {
			if p := r.penalty(h, l.tracks[i].Artist, turn); p < leastPenalty {
				best, leastPenalty = i, p
			}
		}
		i = (i + stride) % n
	}
	return best
}

// penalty rates a track as the next one; lower is better. From worst to least bad, a track is
// penalized if its artist has just played, if it is not by the majority artist, if the track itself
// played recently, and if its artist played recently. The weights make each rule outweigh all later
// rules together.
func (r *remainder) penalty(h *History, artist, turn uint32) (p int) {
	// distance is the number of tracks since the artist last played, or -1 if the artist is unknown
	// (0) or is not among the last artistDistance tracks.
	distance := -1
	if artist != 0 {
		distance = slices.Index(h.Artists, artist)
	}
	if distance == 0 {
		p += 8 * artistDistance
	}
	if r.majority != 0 && artist != r.majority {
		p += 4 * artistDistance
	}
	if turn > r.recentAfter {
		p += 2 * artistDistance
	}
	if distance >= 0 {
		p += artistDistance - distance
	}
	return p
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
