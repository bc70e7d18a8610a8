package site

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/network/cachecontrol"
)

// Cache-Control values. Objects must be revalidated, which the ETag makes cheap. If an instance got
// a stale stream object from a cache, it would miss the stream's start and not refetch the object
// for days.
const (
	cacheRevalidate = "no-cache"
	cacheTenMinutes = cachecontrol.TenMinutes
)

// send responds with doc as JSON.
func send(w http.ResponseWriter, r *http.Request, contentType, cacheControl string, doc any) error {
	text, err := activitypub.Encode(doc)
	if err != nil {
		return err
	}
	return sendText(w, r, contentType, cacheControl, text)
}

// sendText responds with an encoded document and its ETag, and handles conditional requests.
func sendText(w http.ResponseWriter, r *http.Request, contentType, cacheControl string, text []byte) error {
	sum := sha256.Sum256(text)
	header := w.Header()
	header.Set("Content-Type", contentType)
	header.Set("Cache-Control", cacheControl)
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("ETag", `"`+base64.RawURLEncoding.EncodeToString(sum[:12])+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(text))
	return nil
}

// sendObject responds with an object or activity, in the client's dialect.
func sendObject(w http.ResponseWriter, r *http.Request, o activitypub.Object) error {
	w.Header().Add("Vary", "User-Agent")
	return send(w, r, activitypub.MediaActivity, cacheRevalidate, activitypub.DialectOfClient(r.Header).Translate(o))
}

// sendActivity returns a function that takes the two results of a call that builds an activity. The
// function responds with the activity, or returns the error.
func sendActivity(w http.ResponseWriter, r *http.Request) func(*activitypub.Activity, error) error {
	return func(a *activitypub.Activity, err error) error {
		if err != nil {
			return err
		}
		return sendObject(w, r, a)
	}
}
