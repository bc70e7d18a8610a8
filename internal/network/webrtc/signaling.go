package webrtc

import (
	"io"
	"mime"
	"net/http"
	"strings"

	pion "github.com/pion/webrtc/v4"

	"shoal/internal/network/httpd"
)

// This file implements the HTTP signaling that WHIP (RFC 9725) and WHEP share. Errors are of type
// *httpd.Error.

const (
	sdpType      = "application/sdp"
	fragmentType = "application/trickle-ice-sdpfrag" // RFC 8840
	maxSDPSize   = 32 << 10                          // browsers send under 10 KiB
)

// SetHeaders sets the headers of every response, which let any page use the endpoint. The given
// methods are listed in the response to OPTIONS.
func SetHeaders(h http.Header, r *http.Request, methods string) {
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "Location, Retry-After")
	h.Set("Cache-Control", "no-store")
	if r.Method == http.MethodOptions {
		h.Set("Access-Control-Allow-Methods", methods)
		h.Set("Access-Control-Allow-Headers", "Authorization, Content-Type, If-Match")
		h.Set("Accept-Post", sdpType)
	}
}

// ReadOffer returns the body of a POST request.
func ReadOffer(r *http.Request) ([]byte, error) { return readBody(r, sdpType) }

// WriteAnswer responds with 201 Created, the SDP answer and the new session's URL.
func WriteAnswer(w http.ResponseWriter, location string, answer []byte) {
	w.Header().Set("Content-Type", sdpType)
	w.Header().Set("Location", location)
	w.WriteHeader(http.StatusCreated)
	_, _ = w.Write(answer) // a session that never connects times out
}

// Patch accepts and discards trickled candidates. An ICE-lite server does not need them, but some
// clients give up if they are refused. It rejects an ICE restart.
func Patch(w http.ResponseWriter, r *http.Request, pc *pion.PeerConnection) error {
	fragment, err := readBody(r, fragmentType)
	if err != nil {
		return err
	}
	// An ICE restart shows as a username fragment (ufrag) that the offer did not have.
	for line := range strings.Lines(string(fragment)) {
		if strings.HasPrefix(line, "a=ice-ufrag:") && !strings.Contains(pc.RemoteDescription().SDP, strings.TrimSpace(line)+"\r") {
			return &httpd.Error{Status: http.StatusUnprocessableEntity, Message: "ICE restarts are not supported; create a new session"}
		}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func readBody(r *http.Request, contentType string) ([]byte, error) {
	if t, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); t != contentType {
		return nil, &httpd.Error{Status: http.StatusUnsupportedMediaType, Message: "Content-Type must be " + contentType}
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxSDPSize+1))
	if len(body) > maxSDPSize {
		return nil, &httpd.Error{Status: http.StatusRequestEntityTooLarge, Message: "SDP is larger than 32 KiB"}
	}
	if err != nil {
		return nil, &httpd.Error{Status: http.StatusBadRequest, Message: "request body is incomplete"}
	}
	return body, nil
}
