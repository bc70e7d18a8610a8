package stations

// VideoSet is a sparse bitmap of video IDs. It holds 20,000 consecutive IDs in 11 kB of JSON.
// Each entry covers 32 IDs: its key is the ID divided by 32, and the remainder selects a bit.
type VideoSet map[int64]uint32

// Has reports whether the set contains an ID.
func (s VideoSet) Has(id int64) bool { return s[id>>5]&(1<<(id&31)) != 0 }

// Add adds an ID.
func (s *VideoSet) Add(id int64) { s.Merge(VideoSet{id >> 5: 1 << (id & 31)}) }

// Merge adds the IDs of another set.
func (s *VideoSet) Merge(other VideoSet) {
	for word, bits := range other {
		if *s == nil {
			*s = VideoSet{}
		}
		(*s)[word] |= bits
	}
}
