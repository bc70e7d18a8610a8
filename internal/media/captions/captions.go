// Package captions converts untrusted WebVTT and SubRip files to WebVTT that contains only timings
// and text.
//
// The output is safe for any player to display. Markup is limited to bold, italic and underline,
// and styles, regions and notes are dropped. Package internal/catalog stores captions.
package captions

import (
	"bytes"
	"cmp"
	"compress/flate"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"shoal/internal/media/charset"
)

// Input limits. A three-hour film has only about 3,000 cues in 200 KB. The limits are much higher
// so that the live captions of a 48-hour replay, with up to one cue a second, can be corrected and
// uploaded again.
const (
	MaxFileSize = MaxTrackSize // bytes
	maxCues     = 200_000
	// These two bound the memory that parsing takes.
	maxLines    = 5 * maxCues
	maxLineSize = 1 << 20 // bytes
	maxTime     = 100 * time.Hour
)

// MaxTrackSize limits stored WebVTT before compression, in bytes.
const MaxTrackSize = 8 << 20

// ErrFormat reports an invalid caption file. Its text can be shown to the user.
var ErrFormat = errors.New("invalid caption file: upload a WebVTT (.vtt) or SubRip (.srt) file")

// formatError is an ErrFormat with a more specific message.
type formatError string

func (e formatError) Error() string { return string(e) }
func (formatError) Unwrap() error   { return ErrFormat }

func lineError(line int, reason string) error {
	return formatError(fmt.Sprintf("line %d: %s", line, reason))
}

const errTooLarge = formatError("the file exceeds 8 MiB, 200,000 cues or a million lines")

// Convert converts an uploaded file to WebVTT. The language is a BCP 47 tag, and selects the
// encoding of text that is not Unicode. If a cue would be lost or garbled, Convert returns an error
// that names the line. All errors match ErrFormat and can be shown to the user.
func Convert(text []byte, lang string) ([]byte, error) {
	vtt, err := convert(text, lang)
	if err != nil {
		return nil, err
	}
	return vtt, nil
}

// ConvertLenient is like Convert, but skips invalid cues. It is for remote files, which the user
// cannot correct.
func ConvertLenient(text []byte) ([]byte, error) {
	vtt, err := convert(text, "en")
	// If convert found usable cues, its error concerns only invalid lines, and is ignored.
	if vtt == nil {
		return nil, err
	}
	return vtt, nil
}

// convert returns the usable cues as WebVTT, or nil if there are none. It also returns the first
// error, so both results can be non-nil.
func convert(text []byte, lang string) ([]byte, error) {
	// Lines may end in LF, CR or both, so count whichever character is more frequent.
	lineCount := max(bytes.Count(text, []byte("\n")), bytes.Count(text, []byte("\r")))
	if len(text) > MaxFileSize || lineCount > maxLines {
		return nil, errTooLarge
	}
	lines, badLine := charset.DecodeLines(text, lang)
	cues, parseErr := parse(lines)
	if len(cues) == 0 {
		return nil, cmp.Or(parseErr, ErrFormat)
	}
	out := bytes.NewBufferString("WEBVTT\n")
	for _, c := range cues {
		header := append([]string{formatTimestamp(c.start), "-->", formatTimestamp(c.end)}, c.settings...)
		fmt.Fprintf(out, "\n%s\n%s\n", strings.Join(header, " "), strings.Join(c.text, "\n"))
	}
	if out.Len() > MaxTrackSize {
		return nil, errTooLarge
	}
	if badLine > 0 {
		return out.Bytes(), lineError(badLine, "unrecognized text encoding; check the selected language, or save the file as UTF-8")
	}
	return out.Bytes(), parseErr
}

// AppendCue appends a cue to a WebVTT file. The text must be escaped and have no empty lines.
func AppendCue(vtt []byte, start, end time.Duration, text string) []byte {
	return fmt.Appendf(vtt, "\n%s --> %s\n%s\n", formatTimestamp(start), formatTimestamp(end), text)
}

func formatTimestamp(d time.Duration) string {
	ms := d.Milliseconds()
	return fmt.Sprintf("%02d:%02d:%02d.%03d", ms/3600000, ms/60000%60, ms/1000%60, ms%1000)
}

// Compress compresses captions, which are stored on every node.
func Compress(text []byte) ([]byte, error) {
	var out bytes.Buffer
	w, err := flate.NewWriter(&out, flate.BestCompression)
	if err == nil {
		_, err = w.Write(text)
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("compress captions: %w", err)
	}
	return out.Bytes(), nil
}

// Decompress reverses Compress. It fails if the result is larger than Convert and ConvertLenient
// can produce.
func Decompress(packed []byte) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), MaxTrackSize+1))
	if err == nil && len(text) > MaxTrackSize {
		err = ErrFormat
	}
	if err != nil {
		return nil, fmt.Errorf("decompress captions: %w", err)
	}
	return text, nil
}
