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
	// mostPictures limits the total bytes of thumbnails in a backup. It allows about 40,000 videos
	// with two sizes each.
	mostPictures int64 = 4 << 30
	// longestPicture is the maximum size of one thumbnail in bytes.
	longestPicture = 4 << 20
)

// Picture is a video's thumbnail.
type Picture struct {
	Name string // slash-separated path in the thumbnails directory
	// Open returns the image. If the error wraps fs.ErrNotExist, the image is counted as missing.
	Open func() (io.ReadCloser, error)
}

// said is the thumbnail summary.
type said struct {
	Missing int `json:"missing"`
}

// pictures writes the thumbnails that fit within the limits, and then their summary.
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

// read reads the image, but at most one byte more than longestPicture.
func (p *Picture) read() ([]byte, error) {
	f, err := p.Open()
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(f, longestPicture+1))
	return content, errors.Join(err, f.Close())
}

// teller buffers the thumbnail summary and parses it on Close.
type teller struct {
	text    bytes.Buffer
	missing *int
}

func (t *teller) Write(p []byte) (int, error) {
	if t.text.Len()+len(p) > smallRecord {
		return 0, damaged("image summary is too large")
	}
	return t.text.Write(p)
}

func (t *teller) Close() error {
	var s said
	if err := json.Unmarshal(t.text.Bytes(), &s); err != nil || s.Missing < 0 {
		return damaged("invalid image summary")
	}
	*t.missing = s.Missing
	return nil
}
