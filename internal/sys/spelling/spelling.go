// Package spelling compares words that may be spelled differently, such as a mistyped key or flag.
package spelling

// Nearest returns the known word closest to word, or "" if none is close. A word is close if the
// edit distance is at most a third of the mistyped word's length. One edit is always allowed.
func Nearest(word string, known []string) string {
	maxDistance := max(1, len(word)/3)
	best, bestDistance := "", maxDistance+1
	for _, k := range known {
		if d := distance(word, k); d < bestDistance {
			best, bestDistance = k, d
		}
	}
	return best
}

// distance returns the edit distance between a and b, counting a swap of adjacent letters as one
// edit (optimal string alignment).
func distance(a, b string) int {
	twoRowsBack, previousRow, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		twoRowsBack, previousRow, row = previousRow, row, twoRowsBack
		row[0] = i
		for j := 1; j <= len(b); j++ {
			substitutionCost := 1
			if a[i-1] == b[j-1] {
				substitutionCost = 0
			}
			row[j] = min(previousRow[j]+1, row[j-1]+1, previousRow[j-1]+substitutionCost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], twoRowsBack[j-2]+1)
			}
		}
	}
	return row[len(b)]
}
