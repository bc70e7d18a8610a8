package config

import "shoal/internal/sys/spelling"

var nearest = spelling.Nearest

// didYouMean is the end of a sentence about a word that nobody knows.
func didYouMean(word string, known []string) string {
	if k := nearest(word, known); k != "" {
		return "; did you mean " + k + "?"
	}
	return ""
}
