package fsm

// hashHistory is the number of past hashes that a machine keeps. A Check command carries the
// leader's hash at an earlier log index. A node can compare that hash with its own only if the
// Check is applied within this many entries of that index.
const hashHistory = 1024

// recentHashes is an in-memory ring of the hashes after the latest entries.
type recentHashes struct {
	entries []indexedHash
	next    int // the slot to overwrite once the ring is full
}

// indexedHash is the state's hash after an entry.
type indexedHash struct {
	index uint64
	hash  string
}

func (r *recentHashes) add(cp checkpoint) {
	h := indexedHash{cp.applied, cp.hash()}
	if len(r.entries) < hashHistory {
		r.entries = append(r.entries, h)
		return
	}
	r.entries[r.next] = h
	r.next = (r.next + 1) % hashHistory
}

// lookup returns the hash after the entry at index, if it is still known.
func (r *recentHashes) lookup(index uint64) (hash string, ok bool) {
	for _, h := range r.entries {
		if h.index == index {
			return h.hash, true
		}
	}
	return "", false
}
