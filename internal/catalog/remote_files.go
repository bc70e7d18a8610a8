package catalog

import (
	"context"
	"encoding/json"
	"slices"

	"shoal/cluster/state"
)

// filesTables is schema version 8. It stores RemoteFiles as JSON, for the videos that have any.
const filesTables = `
CREATE TABLE elsewhere_files (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	files TEXT NOT NULL
) STRICT;
`

const (
	// filesStep is the schema version that added filesTables.
	filesStep = 8
	// maxCaptionURLs limits the total length of a video's caption URLs, in bytes. A PeerTube
	// caption URL is about 100 bytes long.
	maxCaptionURLs = 4000
)

// RemoteFiles holds the files of a remote video that players need besides its playlist.
type RemoteFiles struct {
	File     RemoteFile      `json:"file,omitzero"` // for a video without a playlist
	Captions []RemoteCaption `json:"captions,omitempty"`
}

// RemoteFile is a whole video in one file, which PeerTube calls a "web video".
type RemoteFile struct {
	URL       string `json:"url"`
	MediaType string `json:"mediaType"`
	Width     int    `json:"width"`
	Height    int    `json:"height"` // 0 for audio only
	Bytes     int64  `json:"bytes"`
}

// RemoteCaption locates the WebVTT file for one language.
type RemoteCaption struct {
	Language string `json:"language"`
	URL      string `json:"url"`
}

// CaptionURL returns the URL of the captions in a language, or "" if there are none.
func (f RemoteFiles) CaptionURL(language string) string {
	if i := slices.IndexFunc(f.Captions, func(c RemoteCaption) bool { return c.Language == language }); i >= 0 {
		return f.Captions[i].URL
	}
	return ""
}

// withinLimits returns a copy of f that respects maxCaptions and maxCaptionURLs. It drops the
// captions that do not fit, and keeps only the first caption of each language.
func (f RemoteFiles) withinLimits() RemoteFiles {
	kept, bytesLeft := RemoteFiles{File: f.File}, maxCaptionURLs
	for _, c := range f.Captions {
		if len(kept.Captions) < maxCaptions && len(c.URL) <= bytesLeft && kept.CaptionURL(c.Language) == "" {
			kept.Captions, bytesLeft = append(kept.Captions, c), bytesLeft-len(c.URL)
		}
	}
	return kept
}

// writeFiles replaces a remote video's files.
func writeFiles(tx *state.Tx, id int64, f RemoteFiles) error {
	if tx.Versions().Schemas["catalog"] < filesStep {
		return nil
	}
	if _, err := tx.Exec(`DELETE FROM elsewhere_files WHERE video_id = ?`, id); err != nil {
		return err
	}
	if f.File.URL == "" && len(f.Captions) == 0 {
		return nil
	}
	text, err := json.Marshal(f)
	if err != nil {
		return err
	}
	_, err = tx.Exec(`INSERT INTO elsewhere_files (video_id, files) VALUES (?, ?)`, id, string(text))
	return err
}

// readFiles fills in the files of remote videos. The idArgs slice holds the videos' IDs as query
// arguments.
func readFiles(ctx context.Context, q state.Querier, videos map[int64]*Video, idArgs []any) error {
	migrated, err := state.HasTable(ctx, q, "elsewhere_files")
	if err != nil {
		return err
	}
	if !migrated {
		return nil
	}
	_, err = list(ctx, q, "video files", func(s scanner) (none struct{}, err error) {
		var id int64
		var text []byte
		if err := s.Scan(&id, &text); err != nil {
			return none, err
		}
		return none, json.Unmarshal(text, &videos[id].Remote.RemoteFiles)
	}, `SELECT video_id, files FROM elsewhere_files WHERE video_id IN (`+placeholders(len(idArgs))+`)`, idArgs...)
	return err
}
