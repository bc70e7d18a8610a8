package wire

import "slices"

// Patch lists the lines of a playlist in terms of its previous version. An element is either a
// string, which is a new line, or a pair [start, end], which copies that range of old lines.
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
