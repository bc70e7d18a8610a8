package edge

import (
	"maps"
	"math"
	"path"
	"strings"
	"time"

	"shoal/internal/live/m3u8"
)

const (
	// maxSeries limits the number of series (see fileSet) per video. A live stream has a few
	// series. A recording has one per resolution, or about 30 per hour if each segment is a
	// separate file.
	maxSeries = 2000
	// seriesLength is the number of bits in seriesMembers.bits.
	seriesLength = 64
)

// fileSet is the set of media file names that appear in a video's playlists. Consecutively numbered
// files share an entry, so that a long recording fits. Such an entry is called a series. A name
// without a number is a series of its own.
type fileSet map[series]seriesMembers

// series identifies a range of up to seriesLength consecutively numbered file names. For example,
// "seg64.ts" to "seg127.ts" form the series {"seg", ".ts", 64}.
type series struct {
	stem, extension string
	first           uint64
}

// seriesMembers records which files of a series are listed. Bit i stands for the number
// series.first+i.
type seriesMembers struct {
	bits     uint64
	lastUsed time.Time // when a file of the series was last listed or requested
}

// seriesOf returns a file's series, and the bit that stands for the file in it.
func seriesOf(name string) (s series, bit uint64) {
	extension := path.Ext(name)
	base := strings.TrimSuffix(name, extension)
	stem := strings.TrimRight(base, "0123456789")
	n, ok := m3u8.ParseNumber(base[len(stem):], math.MaxUint64)
	if !ok {
		return series{stem: name}, 1
	}
	return series{stem, extension, n - n%seriesLength}, 1 << (n % seriesLength)
}

// add adds a file, and reports whether there was room for it.
func (f fileSet) add(name string) bool { return f.put(seriesOf(name)) }

func (f fileSet) put(s series, bits uint64) bool {
	m, known := f[s]
	if !known && len(f) >= maxSeries {
		return false
	}
	f[s] = seriesMembers{m.bits | bits, time.Now()}
	return true
}

// merge drops the unused series from f, and then copies as many series as fit from the other set.
func (f fileSet) merge(other fileSet) {
	maps.DeleteFunc(f, func(_ series, m seriesMembers) bool { return time.Since(m.lastUsed) >= idleTTL })
	for s, m := range other {
		f.put(s, m.bits)
	}
}

// touch reports whether a file is in the set, and if so keeps it there for another idleTTL.
func (f fileSet) touch(name string) bool {
	s, bit := seriesOf(name)
	m := f[s]
	if m.bits&bit == 0 || time.Since(m.lastUsed) >= idleTTL {
		return false
	}
	return f.put(s, bit) // renews lastUsed; it succeeds, because the series is in the set
}
