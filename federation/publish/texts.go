package publish

import (
	"embed"
	"strings"
)

// locales holds the texts of posts, in one file for each language. Each line is "key = text".
//
//go:embed locales/*.txt
var locales embed.FS

// translate returns a text in the given language, or else in English. The arguments are pairs of a
// placeholder and its value.
func translate(language, key string, arguments ...string) string {
	text, ok := findText(language, key)
	if !ok {
		text, _ = findText("en", key)
	}
	return strings.NewReplacer(arguments...).Replace(text)
}

func findText(language, key string) (string, bool) {
	file, err := locales.ReadFile("locales/" + language + ".txt")
	if err != nil {
		return "", false
	}
	for line := range strings.Lines(strings.TrimPrefix(string(file), "\ufeff")) {
		name, text, _ := strings.Cut(line, "=")
		if strings.TrimSpace(name) == key {
			return strings.TrimSpace(text), true
		}
	}
	return "", false
}
