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
	// maxThumbnailTotal limits the total bytes of thumbnails in a backup. It allows about 40,000
	// videos with two sizes each.
	maxThumbnailTotal int64 = 4 << 30
	// maxThumbnailSize is the maximum size of one thumbnail in bytes.
	maxThumbnailSize = 4 << 20
)

// Thumbnail is a video's thumbnail.
type Thumbnail struct {
	Name string // slash-separated path in the thumbnails directory
	// Open returns the image. If the error wraps fs.ErrNotExist, the image is counted as missing.
	Open func() (io.ReadCloser, error)
}

// thumbnailSummary counts the thumbnails that a backup omits.
type thumbnailSummary struct {
	Missing int `json:"missing"`
}

// writeThumbnails writes the thumbnails that fit within the limits, and then a thumbnailSummary. It
// counts the written and the omitted thumbnails in summary, which describes the whole backup.
func (bw *writer) writeThumbnails(src Source, summary *Summary) error {
	remaining := maxThumbnailTotal
	for p, err := range src.Pictures {
		if err != nil {
			return err
		}
		content, err := p.read()
		switch {
		case errors.Is(err, fs.ErrNotExist):
			summary.Missing++
			continue
		case err != nil:
			return fmt.Errorf("%s: %w", p.Name, err)
		case int64(len(content)) > min(remaining, maxThumbnailSize):
			summary.Missing++ // too large by itself, or for the remaining total
			continue
		}
		if err := bw.writeBytes(section{thumbnailSection, p.Name}, content); err != nil {
			return fmt.Errorf("%s: %w", p.Name, err)
		}
		remaining -= int64(len(content))
		summary.Pictures++
	}
	raw, err := json.Marshal(thumbnailSummary{summary.Missing})
	if err != nil {
		return err
	}
	return bw.writeBytes(section{What: thumbnailSummarySection}, raw)
}

// read reads the image, but at most one byte more than maxThumbnailSize.
func (p *Thumbnail) read() ([]byte, error) {
	f, err := p.Open()
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(f, maxThumbnailSize+1))
	return content, errors.Join(err, f.Close())
}

// summaryParser buffers the thumbnail summary and parses it on Close.
type summaryParser struct {
	text         bytes.Buffer
	missingCount *int
}

func (sp *summaryParser) Write(p []byte) (int, error) {
	if sp.text.Len()+len(p) > maxSmallRecord {
		return 0, damagedError("image summary is too large")
	}
	return sp.text.Write(p)
}

func (sp *summaryParser) Close() error {
	var s thumbnailSummary
	if err := json.Unmarshal(sp.text.Bytes(), &s); err != nil {
		return damagedError("invalid image summary")
	}
	if s.Missing < 0 {
		return damagedError("invalid image summary")
	}
	*sp.missingCount = s.Missing
	return nil
}
