package backup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
)

const (
	// mostPictures bounds the bytes of all pictures in a backup: those of some 40,000 videos in two sizes.
	mostPictures int64 = 4 << 30
	// longestPicture bounds one, in bytes.
	longestPicture = 4 << 20
)

// Picture is a picture of a video.
type Picture struct {
	Name string // its path in the folder of pictures, with slashes
	// Open gives its bytes; an error that wraps fs.ErrNotExist says that they cannot be had.
	Open func() (io.ReadCloser, error)
}

// said is what is to be said of all pictures.
type said struct {
	Missing int `json:"missing"`
}

// pictures writes them while there is room.
func (b *writer) pictures(s Source, sum *Summary) error {
	left := mostPictures
	for p, err := range s.Pictures {
		if err != nil {
			return err
		}
		content, err := p.read()
		switch {
		case errors.Is(err, fs.ErrNotExist), err == nil && int64(len(content)) > min(left, longestPicture):
			sum.Missing++
			continue
		case err != nil:
			return fmt.Errorf("%s: %w", p.Name, err)
		}
		if err := b.bytes(section{pictureSection, p.Name}, content); err != nil {
			return fmt.Errorf("%s: %w", p.Name, err)
		}
		left -= int64(len(content))
		sum.Pictures++
	}
	raw, err := json.Marshal(said{sum.Missing})
	if err != nil {
		return err
	}
	return b.bytes(section{What: picturesSection}, raw)
}

// read reads a picture, and no more than shows that it is too long.
func (p *Picture) read() ([]byte, error) {
	f, err := p.Open()
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(f, longestPicture+1))
	return content, errors.Join(err, f.Close())
}

// teller reads what is said of all pictures.
type teller struct {
	text    bytes.Buffer
	missing *int
}

// Write takes a piece.
func (t *teller) Write(p []byte) (int, error) {
	if t.text.Len()+len(p) > smallRecord {
		return 0, damaged("image summary is too large")
	}
	return t.text.Write(p)
}

// Close reads it.
func (t *teller) Close() error {
	var s said
	if err := json.Unmarshal(t.text.Bytes(), &s); err != nil || s.Missing < 0 {
		return damaged("invalid image summary")
	}
	*t.missing = s.Missing
	return nil
}
