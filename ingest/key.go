package ingest

import "regexp"

// padding matches whitespace, percent-encoded whitespace and invisible formatting characters.
const padding = `(?i:[\s\p{Z}\p{Cf}]|%20|%09|%0a|%0d|%c2%a0)+`

var keyPadding = regexp.MustCompile(`^` + padding + `|` + padding + `$`)

// TrimKey removes the whitespace that copying and pasting leaves around a stream key.
func TrimKey(key string) string { return keyPadding.ReplaceAllString(key, "") }
