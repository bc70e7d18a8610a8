package wire

import "slices"

// Patch describes a playlist as a change to its previous version. Each element is a string or a
// pair. A string is a new line. A pair [start, end] copies that range of the old lines, excluding
// end.
type Patch []any

// Diff returns a Patch that turns the old lines into the new lines.
func Diff(old, lines []string) Patch {
	var patch Patch
	for len(lines) > 0 {
		start, n := slices.Index(old, lines[0]), 1
		if start < 0 {
			patch = append(patch, lines[0])
		} else {
			for n < len(lines) && start+n < len(old) && old[start+n] == lines[n] {
				n++
			}
			patch = append(patch, [2]int{start, start + n})
		}
		lines = lines[n:]
	}
	return patch
}
