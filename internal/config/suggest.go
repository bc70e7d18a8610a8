package config

import "shoal/internal/sys/spelling"

var nearest = spelling.Nearest

// didYouMean returns a suggestion to append to an error about an unknown word, or "".
func didYouMean(word string, known []string) string {
	if k := nearest(word, known); k != "" {
		return "; did you mean " + k + "?"
	}
	return ""
}
