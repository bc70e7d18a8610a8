package hls

import (
	"io"
	"net/http"
	"strconv"

	"shoal/internal/media"
)

// Answer is the response to a Request. The data it points to is shared and must not be modified.
type Answer struct {
	Status int
	Fields *Fields
	// ContentLength is the Content-Length header value, the length of Body. It is nil for 204.
	ContentLength []string
	// ContentRange is the Content-Range header value, or nil if there is none.
	ContentRange []string
	// Body must be sent for GET and omitted for HEAD.
	Body Body

	kind        kind
	clientGone  bool // the client has disconnected
	tryArchive  bool // the answer is an error, but the archive may have the file
	onOtherNode bool // the answer is an error, but another node has the file
	audioOnly   bool // the file on the other node has no video
}

// Body is the content of an Answer: either one byte slice or a sequence of parts.
type Body struct {
	data     []byte
	parts    []*media.Part
	from, to int64 // selected byte range; the end is exclusive
}

func bytesBody(b []byte) Body { return Body{data: b, to: int64(len(b))} }

func partsBody(parts []*media.Part) Body {
	b := Body{parts: parts}
	for _, p := range parts {
		b.to += int64(p.Size)
	}
	return b
}

// Len returns the body's length in bytes.
func (b *Body) Len() int64 { return b.to - b.from }

// Append appends the body's pieces, for a vectored write.
func (b *Body) Append(dst [][]byte) [][]byte {
	// add appends the bytes of a piece that lie within the selected range. offset is the position
	// of that piece in the whole content.
	offset := int64(0)
	add := func(piece []byte) {
		from, to := max(b.from-offset, 0), min(b.to-offset, int64(len(piece)))
		offset += int64(len(piece))
		if from < to {
			dst = append(dst, piece[from:to])
		}
	}
	if b.parts == nil {
		add(b.data)
	}
	for _, p := range b.parts {
		for _, c := range p.Chunks {
			add(c.Data)
		}
	}
	return dst
}

// WriteTo writes the body, chunk by chunk.
func (b *Body) WriteTo(w io.Writer) (n int64, err error) {
	var buf [16][]byte // a part has about 8 chunks, an audio-only part about 13
	for _, piece := range b.Append(buf[:0]) {
		m, err := w.Write(piece)
		n += int64(m)
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// mediaAnswer responds with a media file, or with the requested range of it.
func mediaAnswer(t *target, f *mediaFields, b Body) Answer {
	a := Answer{Status: http.StatusOK, Fields: f.forToken(t.token), Body: b, kind: t.kind}
	if t.rangeHeader != "" {
		switch from, to, result := parseRange(t.rangeHeader, b.Len()); result {
		case rangeValid:
			a.Status = http.StatusPartialContent
			a.ContentRange = []string{"bytes " + decimal(from) + "-" + decimal(to-1) + "/" + decimal(b.Len())}
			a.Body.from, a.Body.to = from, to
		case rangeInvalid:
			r := outOfRange.answer(t.kind)
			r.ContentRange = []string{"bytes */" + decimal(b.Len())}
			return r
		}
	}
	a.ContentLength = []string{decimal(a.Body.Len())}
	return a
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }
