package icecast

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"

	"shoal/ingest"
)

const (
	methodSource = "SOURCE"
	maxHeadSize  = 16 << 10
)

var (
	errMalformed = errors.New("malformed request")
	errProtocol  = fmt.Errorf("%w: set the encoder to Icecast 2, without TLS; SHOUTcast is not supported", errMalformed)
	errHeadSize  = fmt.Errorf("%w: the header is larger than 16 KiB", errMalformed)
)

// readRequest reads a request's line and header. Like Icecast, and unlike net/http, it accepts
// ICE/1.0, a mount point without a leading slash, and unescaped characters in the target.
func readRequest(in *bufio.Reader) (*http.Request, error) {
	if first, err := in.Peek(1); err != nil {
		return nil, err
	} else if first[0] < ' ' { // a TLS handshake, which would not end with a newline
		return nil, errProtocol
	}
	budget := maxHeadSize
	line, err := readLine(in, &budget)
	if err != nil {
		return nil, err
	}
	// The line is "METHOD TARGET PROTOCOL". The target may contain spaces, so it ends at the last
	// one.
	method, rest, _ := strings.Cut(line, " ")
	space := strings.LastIndexByte(rest, ' ')
	r := &http.Request{Method: method, Proto: rest[space+1:], ProtoMajor: 1, Header: http.Header{}, Body: http.NoBody}
	isKnownProtocol := r.Proto == "HTTP/1.0" || r.Proto == "HTTP/1.1" || r.Proto == "ICE/1.0"
	if space < 0 || !isKnownProtocol {
		return nil, errProtocol
	}
	path, query, _ := strings.Cut(rest[:space], "?")
	r.URL = &url.URL{Path: path, RawQuery: query}
	for {
		line, err := readLine(in, &budget)
		if err != nil {
			return nil, err
		}
		if line == "" {
			r.Host = r.Header.Get("Host")
			return r, nil
		}
		if name, value, ok := strings.Cut(line, ":"); ok {
			r.Header.Add(strings.TrimSpace(name), strings.TrimSpace(value))
		}
	}
}

// readLine returns the next line without its ending, and subtracts its size from budget.
func readLine(in *bufio.Reader, budget *int) (string, error) {
	var line []byte
	for {
		chunk, err := in.ReadSlice('\n')
		*budget -= len(chunk)
		if *budget < 0 {
			return "", errHeadSize
		}
		line = append(line, chunk...)
		lineContinues := errors.Is(err, bufio.ErrBufferFull)
		if !lineContinues {
			return strings.TrimRight(string(line), "\r\n"), err
		}
	}
}

// streamKey returns the password of a request, or "". ICE/1.0 has its own header for it.
func streamKey(r *http.Request) string {
	if _, password, ok := r.BasicAuth(); ok {
		return ingest.TrimKey(password)
	}
	return ingest.TrimKey(r.Header.Get("Ice-Password"))
}

// sourceBody returns a source's audio. Content-Length is honored only for PUT, and only if it is
// positive, because clients send placeholder values.
func sourceBody(r *http.Request, in *bufio.Reader) io.Reader {
	if strings.EqualFold(r.Header.Get("Transfer-Encoding"), "chunked") {
		return httputil.NewChunkedReader(in)
	}
	if n, err := strconv.ParseInt(r.Header.Get("Content-Length"), 10, 64); err == nil && n > 0 && r.Method == http.MethodPut {
		return io.LimitReader(in, n)
	}
	return in
}
