package rest

import (
	"net/http"
	"reflect"
	"slices"
)

// access is the permission that an operation requires.
type access uint8

const (
	anyone    access = iota
	user             // any logged-in user
	owner            // the owner of the resource in the path, moderators and admins
	moderator        // moderators and admins
	admin
)

// subject is the type of resource that {id} names in a path. call.resolve loads it and checks
// access before the handler runs.
type subject uint8

const (
	nothing subject = iota
	ofVideo
	ofLive // a video that is a live stream
	ofChannel
	ofAccount
	ofUser
	ofNode   // a cluster node
	ofToken  // a cluster join token
	ofFollow // a remote follower or followed actor
	ofReport
	ofRequest // a registration request
	ofBlocked // a local or remote account
	ofHost    // a remote instance
	ofSubscription
	ofPlaylist
)

// Content types of bodies.
const (
	typeJSON      = "application/json"
	typeForm      = "application/x-www-form-urlencoded"
	typeMultipart = "multipart/form-data"
	typeJPEG      = "image/jpeg"
	typePNG       = "image/png"
	typeWebP      = "image/webp"
	typeGIF       = "image/gif"
	typeProblem   = "application/problem+json"
)

// imageTypes are the accepted types of a raw image body.
var imageTypes = []string{typeJPEG, typePNG, typeWebP, typeGIF}

// Body size limits, in bytes.
const (
	maxText     = 1 << 20
	maxOpenText = 64 << 10 // for operations that need no login
	maxImage    = 4 << 20
)

// operation describes one API endpoint.
type operation struct {
	id      string // OpenAPI operation ID, such as getVideo
	method  string
	path    string // ServeMux pattern
	summary string
	access  access
	of      subject
	// open allows cross-origin requests. They carry no session, because the cookies are SameSite.
	open bool
	// own marks Shoal's own endpoints, which accept only JSON bodies and reject unknown fields.
	own bool
	// inline keeps the schemas of its types out of the document's shared components.
	inline bool
	// logsIn skips authentication, so that an invalid token cannot prevent logging in or out.
	logsIn bool
	// unlocks means that the handler checks access to the video itself, because the password is in
	// the body.
	unlocks bool
	// images means that the body may contain images. Few such bodies are read concurrently.
	images bool
	// cache is the Cache-Control value for anonymous callers. The default is no-cache.
	cache string

	query, body, reply reflect.Type // nil for none
	bodyTypes          []string
	replyType          string
	status             int
	also               int // a second successful status, without a body; 0 for none

	run func(*call) error
}

// maxText returns the limit in bytes on the text in the body.
func (o *operation) maxText() int64 {
	if o.access == anyone {
		return maxOpenText
	}
	return maxText
}

// none is the query, body or reply type of an operation that has none.
type none struct{}

// raw is a reply that is sent as it is, without JSON encoding.
type raw struct {
	data  []byte
	cache string
	kind  string // content type; "" for the operation's
}

// imageBody is a request body that consists of an image.
type imageBody []byte

func typeOf[T any]() reflect.Type {
	if t := reflect.TypeFor[T](); t != reflect.TypeFor[none]() {
		return t
	}
	return nil
}

// answered completes o with a typed handler. Q, B and R are the types of the query, body and reply.
func answered[Q, B, R any](o operation, f func(*call, *Q, *B) (R, error)) operation {
	o.query, o.body, o.reply = typeOf[Q](), typeOf[B](), typeOf[R]()
	switch o.body {
	case nil:
	case reflect.TypeFor[imageBody]():
		o.bodyTypes = imageTypes
	default:
		o.bodyTypes = []string{typeJSON, typeForm, typeMultipart}
	}
	if o.status == 0 {
		o.status = http.StatusOK
		if o.reply == nil {
			o.status = http.StatusNoContent
		}
	}
	if o.replyType == "" && o.reply != nil {
		o.replyType = typeJSON
	}
	o.run = func(c *call) error {
		var q Q
		var b B
		if err := c.readQuery(&q); err != nil {
			return err
		}
		done, err := c.readBody(&b)
		if err != nil {
			return err
		}
		defer done()
		reply, err := f(c, &q, &b)
		if err == nil {
			err = c.note()
		}
		if err != nil {
			return err
		}
		return c.answer(reply)
	}
	return o
}

// peertube places operations under /api/v1 and allows cross-origin requests.
func peertube(all ...operation) []operation {
	for i := range all {
		all[i].open = true
		all[i].path = "/api/v1" + all[i].path
	}
	return all
}

// shoal places Shoal's own operations under /api/v1/shoal and restricts their bodies to JSON.
func shoal(all ...operation) []operation {
	for i := range all {
		all[i].own = true
		if slices.Contains(all[i].bodyTypes, typeForm) {
			all[i].bodyTypes = []string{typeJSON}
		}
		all[i].path = "/api/v1/shoal" + all[i].path
	}
	return all
}
