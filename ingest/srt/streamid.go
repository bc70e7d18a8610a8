package srt

import (
	"cmp"
	"errors"
	"net/url"
	"strings"

	"shoal/ingest"
)

var (
	errNoKey    = errors.New("the stream ID must be the stream key")
	errPlayback = errors.New("SRT is only for publishing")
)

// streamKey extracts the key from a stream ID. It accepts KEY, publish:KEY and the access control
// syntax #!::r=KEY,m=publish. If the r field is missing, the key may be in the u field, where
// Blackmagic encoders put it. The key may be prefixed with live/, as in an RTMP URL.
func streamKey(id string) (string, error) {
	if decoded, err := url.PathUnescape(id); err == nil { // some encoders do not decode their URL
		id = decoded
	}
	id = ingest.TrimKey(id)
	mode, key := "publish", id
	if fields, ok := strings.CutPrefix(id, "#!::"); ok {
		mode, key = parseAccessControl(fields)
	} else if before, after, ok := strings.Cut(id, ":"); ok {
		mode, key = before, after
	}
	if mode != "publish" {
		return "", errPlayback
	}
	key = ingest.TrimKey(key[strings.LastIndexByte(key, '/')+1:]) // without a prefix such as live/
	if key == "" {
		return "", errNoKey
	}
	return key, nil
}

// parseAccessControl reads the fields of the access control syntax, such as "r=KEY,m=publish".
func parseAccessControl(fields string) (mode, key string) {
	mode = "publish"
	var resource, user string
	for field := range strings.SplitSeq(fields, ",") {
		name, value, _ := strings.Cut(field, "=")
		switch strings.TrimSpace(name) {
		case "r":
			resource = value
		case "u":
			user = value
		case "m":
			mode = strings.TrimSpace(value)
		}
	}
	return mode, cmp.Or(resource, user)
}
