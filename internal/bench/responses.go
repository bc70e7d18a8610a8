package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// responseLog stores one viewer's responses as files, in request order. A turn is one playlist
// request and the media requests that follow it.
type responseLog struct {
	dir   string
	turns [][]string // file names, by turn
	count int
	err   error // first write error
}

func newResponseLog(parent string) (*responseLog, error) {
	dir, err := os.MkdirTemp(parent, "tape-")
	if err != nil {
		return nil, fmt.Errorf("create directory for recorded responses: %w", err)
	}
	return &responseLog{dir: dir}, nil
}

// record stores one response body. It is not safe for concurrent use.
func (l *responseLog) record(playlist bool, body []byte) {
	name := fmt.Sprintf("%05d.m4s", l.count)
	if playlist {
		name = fmt.Sprintf("%05d.m3u8", l.count)
		l.turns = append(l.turns, nil)
	}
	if len(l.turns) == 0 { // the playlist for this media was fetched before recording began
		return
	}
	l.count++
	if err := os.WriteFile(filepath.Join(l.dir, name), body, 0o644); err != nil && l.err == nil {
		l.err = fmt.Errorf("record response: %w", err)
	}
	last := &l.turns[len(l.turns)-1]
	*last = append(*last, name)
}
