// Package captions owns the text of captions: it reads WebVTT and SubRip, whoever wrote it, and gives WebVTT that has times and text
// and nothing else.
//
// It is pure: no goroutine, no I/O. What it gives may be shown by any player as it is: markup is limited to bold, italic and
// underlined, and styles, regions and notes are left out. It never keeps anything (see internal/catalog).
package captions

import (
	"bytes"
	"compress/flate"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Bounds of what is read: a film of three hours has some 3,000 cues in 200 KB.
const (
	MaxText  = 2 << 20 // bytes
	maxCues  = 50000
	maxLines = 8 // of a cue
	maxLine  = 500
	maxTime  = 100 * time.Hour
)

// ErrFormat says that a text holds no captions. Its text is for people.
var ErrFormat = errors.New("invalid caption file: upload a WebVTT (.vtt) or SubRip (.srt) file")

// timing is the line before a cue's text: WebVTT 1 (W3C), section 4.1, where hours may be missing; SubRip has a comma.
var timing = regexp.MustCompile(`^\s*(?:(\d{1,3}):)?(\d{1,2}):(\d{2})[.,](\d{1,3})\s*-->\s*(?:(\d{1,3}):)?(\d{1,2}):(\d{2})[.,](\d{1,3})(\s.*)?$`)

// setting is one that says where a cue stands (section 4.4).
var setting = regexp.MustCompile(`^(?:line|position|size|align):[a-z0-9.,%-]{1,30}$`)

// Clean gives captions as WebVTT. ErrFormat if there is no cue in them, or too much.
func Clean(text []byte) ([]byte, error) {
	if len(text) > MaxText {
		return nil, fmt.Errorf("file too large (%d bytes): %w", len(text), ErrFormat)
	}
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(decode(text)), "\n")
	out := bytes.NewBufferString("WEBVTT\n")
	cues := 0
	for i := 0; i < len(lines); i++ {
		m := timing.FindStringSubmatch(lines[i])
		if m == nil {
			continue // a number, a name, or what is left out
		}
		start, end := moment(m[1:5]), moment(m[5:9])
		var shown []string
		for i+1 < len(lines) && strings.TrimSpace(lines[i+1]) != "" && !timing.MatchString(lines[i+1]) {
			i++
			if line := tidy(lines[i]); line != "" && len(shown) < maxLines {
				shown = append(shown, line)
			}
		}
		if len(shown) == 0 || end <= start || end > maxTime {
			continue
		}
		if cues++; cues > maxCues {
			return nil, fmt.Errorf("more than %d cues: %w", maxCues, ErrFormat)
		}
		fmt.Fprintf(out, "\n%s --> %s", stamp(start), stamp(end))
		for _, s := range strings.Fields(m[9]) {
			if setting.MatchString(s) {
				out.WriteString(" " + s)
			}
		}
		out.WriteString("\n" + strings.Join(shown, "\n") + "\n")
	}
	if cues == 0 {
		return nil, ErrFormat
	}
	return out.Bytes(), nil
}

// decode makes text of bytes: SubRip files are often in the encoding that Windows had in the west of Europe, of which Latin-1 is
// all but a few signs.
func decode(b []byte) string {
	b = bytes.TrimPrefix(b, []byte("\ufeff"))
	if utf8.Valid(b) {
		return string(b)
	}
	runes := make([]rune, len(b))
	for i, c := range b {
		runes[i] = rune(c)
		switch c {
		case 0x91, 0x92:
			runes[i] = '’'
		case 0x93, 0x94:
			runes[i] = '"'
		case 0x96, 0x97:
			runes[i] = '–'
		case 0x85:
			runes[i] = '…'
		case 0x80:
			runes[i] = '€'
		case 0x9c:
			runes[i] = 'œ'
		}
	}
	return string(runes)
}

func moment(m []string) time.Duration {
	var n [4]int
	for i, s := range m {
		n[i], _ = strconv.Atoi(s) // a few digits, or none
	}
	for i := len(m[3]); i < 3; i++ {
		n[3] *= 10
	}
	return time.Duration(n[0])*time.Hour + time.Duration(n[1])*time.Minute + time.Duration(n[2])*time.Second + time.Duration(n[3])*time.Millisecond
}

func stamp(d time.Duration) string {
	ms := d.Milliseconds()
	return fmt.Sprintf("%02d:%02d:%02d.%03d", ms/3600000, ms/60000%60, ms/1000%60, ms%1000)
}

// markup is a tag, or an entity that is written out already.
var markup = regexp.MustCompile(`</?[biu]>|</?[a-zA-Z][^<>]{0,200}>|&(?:amp|lt|gt|nbsp|lrm|rlm);|\{\\[^{}]{0,50}\}`)

// tidy gives a line of a cue with plain markup only.
func tidy(line string) string {
	line = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\t' {
			return -1
		}
		return r
	}, strings.TrimSpace(line))
	var out strings.Builder
	at := 0
	for _, m := range markup.FindAllStringIndex(line, -1) {
		out.WriteString(escape(line[at:m[0]]))
		switch tag := strings.ToLower(line[m[0]:m[1]]); {
		case tag[0] == '&', len(tag) <= 4 && strings.ContainsAny(tag, "biu"):
			out.WriteString(tag)
		}
		at = m[1]
	}
	out.WriteString(escape(line[at:]))
	if out.Len() > maxLine {
		return escape(strings.ToValidUTF8(line[:min(len(line), maxLine/5)], ""))
	}
	return strings.TrimSpace(out.String())
}

func escape(text string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text)
}

// Pack makes captions small enough to be kept on every node.
func Pack(text []byte) ([]byte, error) {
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

// Unpack is Pack's inverse. It gives up where there is more than Clean can have made.
func Unpack(packed []byte) ([]byte, error) {
	const most = 4 * MaxText
	text, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), most+1))
	if err == nil && len(text) > most {
		err = ErrFormat
	}
	if err != nil {
		return nil, fmt.Errorf("decompress captions: %w", err)
	}
	return text, nil
}
