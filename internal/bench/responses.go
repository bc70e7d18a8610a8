package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// tape stores one viewer's responses as files, in request order.
type tape struct {
	dir   string
	turns [][]string // names: a playlist and the media that followed it
	n     int
	err   error // first write error
}

func newTape(parent string) (*tape, error) {
	dir, err := os.MkdirTemp(parent, "tape-")
	if err != nil {
		return nil, fmt.Errorf("create directory for recorded responses: %w", err)
	}
	return &tape{dir: dir}, nil
}

// keep stores one response body. It is not safe for concurrent use.
func (t *tape) keep(playlist bool, body []byte) {
	name := fmt.Sprintf("%05d.m4s", t.n)
	if playlist {
		name = fmt.Sprintf("%05d.m3u8", t.n)
		t.turns = append(t.turns, nil)
	}
	if len(t.turns) == 0 { // media whose playlist came before the window
		return
	}
	t.n++
	if err := os.WriteFile(filepath.Join(t.dir, name), body, 0o644); err != nil && t.err == nil {
		t.err = fmt.Errorf("record response: %w", err)
	}
	last := &t.turns[len(t.turns)-1]
	*last = append(*last, name)
}
