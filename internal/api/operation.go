package api

import (
	"bytes"
	"encoding/json"
	"mime"
	"net/http"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"
)

// Access is the permission that an operation requires.
type Access uint8

// Access levels.
const (
	Anyone    Access = iota
	User             // any logged-in user
	Owner            // the owner of the resource in the path, moderators and admins
	Moderator        // moderators and admins
	Admin
)

// Content types of bodies.
const (
	TypeJSON      = "application/json"
	TypeForm      = "application/x-www-form-urlencoded"
	TypeMultipart = "multipart/form-data"
	TypeJPEG      = "image/jpeg"
	TypePNG       = "image/png"
	TypeWebP      = "image/webp"
	TypeGIF       = "image/gif"
	TypeBinary    = "application/octet-stream"
	TypeMP4       = "video/mp4"
	TypeText      = "text/plain; charset=utf-8"
	TypeProblem   = "application/problem+json"
)

// imageTypes are the accepted types of a raw image body.
var imageTypes = []string{TypeJPEG, TypePNG, TypeWebP, TypeGIF}

// Size limits for request bodies, in bytes. "Text" is the JSON or the form fields other than files.
const (
	MaxTextBytes          = 1 << 20
	MaxAnonymousTextBytes = 64 << 10 // for operations that need no login
	MaxImageBytes         = 4 << 20
)

// Operation describes one API endpoint.
type Operation struct {
	ID      string // OpenAPI operation ID, such as getVideo
	Method  string
	Path    string // ServeMux pattern
	Summary string
	Access  Access
	Subject *Subject // the resource that {id} names in Path; nil for none
	// CORS allows cross-origin requests. They carry no session, because the cookies are SameSite.
	CORS bool
	// Native marks an endpoint that is specific to Shoal instead of PeerTube-compatible. Such
	// endpoints accept only JSON bodies and reject unknown fields.
	Native bool
	// Inline writes the operation's schemas in place in the OpenAPI document, instead of as shared
	// components.
	Inline bool
	// SkipAuth skips authentication, so that an invalid token cannot prevent logging in or out.
	SkipAuth bool
	// SkipVideoCheck means that the handler checks access to the video itself, because the password
	// is in the body.
	SkipVideoCheck bool
	// Images means that the body may contain images. Server.Images limits how many such bodies are
	// read at once.
	Images bool
	// Cache is the Cache-Control value for anonymous callers. The default is no-cache.
	Cache string
	// Grant is set only if the operation saves a setting. A setting may give access, such as a link
	// or a key, which must be revoked when someone loses their own. Grant names that kind of access,
	// and points to Setting.Grant or SiteSetting.Grant.
	Grant *string
	// Setting is also set only if the operation saves a setting. A test checks that it is declared.
	Setting *StoredSetting
	// Resource is what the operation edits, or what a GET shows of it. That of a PUT also applies to
	// the GET and DELETE on its path. A test checks that every PUT has one.
	Resource Resource
	// Since is the version of the set of Raft commands that the operation needs, such as
	// state.CommandSet050, or 0 for any. During a rolling upgrade, until every node supports that
	// version, Handle and HandleJSON return state.ErrNotYet instead of calling the handler. A
	// request that lacks permission or is malformed still gets its usual error.
	Since int

	Query, Body, Reply reflect.Type // nil for none
	BodyTypes          []string     // accepted content types; set by Handle and HandleJSON
	ReplyType          string       // content type; Handle defaults to TypeJSON
	Status             int          // on success; Handle defaults to 200, or 204 without a reply
	AltStatus          int          // a second successful status, without a body; 0 for none

	// Run is the handler. Handle and HandleJSON set it.
	Run func(*Call) error
}

// maxText returns the limit in bytes on the text in the body.
func (o *Operation) maxText() int64 {
	if o.Access == Anyone {
		return MaxAnonymousTextBytes
	}
	return MaxTextBytes
}

// None is a placeholder type for an operation that has no query, no body or no reply.
type None struct{}

// Raw is a reply that is sent as it is, without JSON encoding.
type Raw struct {
	Data  []byte
	Cache string // Cache-Control value
	Type  string // content type; "" means the operation's ReplyType
}

// ImageBody is a request body that consists of an image.
type ImageBody []byte

// TypeOf returns the reflect.Type of T, for use in a field of Operation. It returns nil for None.
func TypeOf[T any]() reflect.Type {
	if t := reflect.TypeFor[T](); t != reflect.TypeFor[None]() {
		return t
	}
	return nil
}

// Handle completes o with a typed handler. Q, B and R are the types of the query, body and reply.
func Handle[Q, B, R any](o Operation, handler func(*Call, *Q, *B) (R, error)) Operation {
	return HandleChecked(o, nil, handler)
}

// HandleChecked is like Handle, but first passes the body to check, unless that is nil. check runs
// before the request can be refused because of o.Since. Use it for errors that would remain after
// all nodes were upgraded, so that the user does not wait for an upgrade in vain.
func HandleChecked[Q, B, R any](o Operation, check func(*Call, *B) error, handler func(*Call, *Q, *B) (R, error)) Operation {
	o.Query, o.Body, o.Reply = TypeOf[Q](), TypeOf[B](), TypeOf[R]()
	switch o.Body {
	case nil:
	case reflect.TypeFor[ImageBody]():
		o.BodyTypes = imageTypes
	default:
		o.BodyTypes = []string{TypeJSON, TypeForm, TypeMultipart}
	}
	if o.Status == 0 {
		o.Status = http.StatusOK
		if o.Reply == nil {
			o.Status = http.StatusNoContent
		}
	}
	if o.ReplyType == "" && o.Reply != nil {
		o.ReplyType = TypeJSON
	}
	o.Run = func(c *Call) error {
		var q Q
		var b B
		if err := c.ReadQuery(&q); err != nil {
			return err
		}
		done, err := c.readBody(&b)
		if err != nil {
			return err
		}
		defer done()
		if check != nil {
			if err := check(c, &b); err != nil {
				return err
			}
		}
		if err := c.checkVersion(); err != nil {
			return err
		}
		reply, err := handler(c, &q, &b)
		if err != nil {
			return err
		}
		return c.Finish(reply)
	}
	return o
}

// Native places Shoal's own operations under /api/v1/shoal and restricts their bodies to JSON.
func Native(all ...Operation) []Operation {
	for i := range all {
		all[i].Native = true
		if slices.Contains(all[i].BodyTypes, TypeForm) {
			all[i].BodyTypes = []string{TypeJSON}
		}
		all[i].Path = "/api/v1/shoal" + all[i].Path
	}
	return all
}

// FileBody is a request body that the handler streams.
type FileBody struct{}

// JSONBody is a request body that can be any JSON value.
type JSONBody struct{}

// HandleJSON completes o with a handler that accepts any JSON value of at most limit bytes. The
// handler receives the JSON without insignificant whitespace.
func HandleJSON(o Operation, limit int64, run func(*Call, json.RawMessage) error) Operation {
	o.Body, o.BodyTypes, o.Status = TypeOf[JSONBody](), []string{TypeJSON}, http.StatusNoContent
	o.Run = func(c *Call) error {
		if contentType, _, _ := mime.ParseMediaType(c.Request.Header.Get("Content-Type")); contentType != TypeJSON {
			return c.UnsupportedMediaType()
		}
		data, err := ReadAtMost(c.Request.Body, limit)
		if err != nil {
			return err
		}
		var compact bytes.Buffer
		// A leading byte order mark, which some editors write, is ignored.
		if !utf8.Valid(data) || json.Compact(&compact, bytes.TrimPrefix(data, []byte("\ufeff"))) != nil {
			return Errorf(http.StatusBadRequest, "The request body is not valid JSON in UTF-8.")
		}
		if err := c.checkVersion(); err != nil {
			return err
		}
		if err := run(c, compact.Bytes()); err != nil {
			return err
		}
		return c.Finish(None{})
	}
	return o
}

// OptionalTime returns a pointer to t for a reply, or nil if t is zero.
func OptionalTime(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// EmptyIfNil replaces a nil slice with an empty slice, so that a reply has [] instead of null.
func EmptyIfNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
