package restream

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/network/fetch"
)

// Setting is a stream's list of targets, as it is stored.
type Setting struct {
	Targets []Target `json:"targets" narrow:"fewer"`
}

// Target is a server that receives a copy of the stream.
type Target struct {
	ID     string `json:"id" narrow:"id"`
	URL    string `json:"url" narrow:"grant,off=paused"` // scheme, host and application or mount point; free of secrets
	Key    string `json:"key" narrow:"grant,off=paused"` // an RTMP key, which may end with a query, or an Icecast password
	Paused bool   `json:"paused" narrow:"prefer=true"`
	Admin  bool   `json:"admin" narrow:"none"` // an administrator entered it, so it may be a private address
	// KeepFrame shows black during a break, instead of a picture of the break's message.
	// That picture is encoded separately, so it changes the video's parameters.
	KeepFrame bool `json:"keepFrame,omitempty" narrow:"prefer=false"`
	// Privacy, if set, ends the restream as soon as the stream is restricted beyond it.
	Privacy catalog.Privacy `json:"privacy,omitempty" narrow:"none"`
	// Narrowed says that the target is paused because the stream's audience was narrowed; see pauseTrigger.
	Narrowed bool `json:"narrowed,omitempty" narrow:"none"`

	streamconfig.Authorship
}

func (t Target) isIcecast() bool { return strings.HasPrefix(t.URL, "icecast") }

// defaultPorts lists the supported schemes.
var defaultPorts = map[string]string{"rtmp": "1935", "rtmps": "443", "icecast": "8000", "icecasts": "443"}

func hostPort(u *url.URL) string {
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPorts[u.Scheme]))
}

// Split returns one setting for each active target, by ID.
func (s Setting) Split() map[string]Setting {
	parts := map[string]Setting{}
	for _, t := range s.Targets {
		if !t.Paused {
			parts[t.ID] = Setting{[]Target{t}}
		}
	}
	return parts
}

// Request replaces a stream's targets.
type Request struct {
	Targets []RequestedTarget `json:"targets" rule:"required,min=1,max=5"`
}

// RequestedTarget is a Target as the user enters it.
type RequestedTarget struct {
	ID     string `json:"id" rule:"max=32" doc:"ID of an existing target; omit it for a new one."`
	URL    string `json:"url" rule:"required,max=1000" doc:"rtmp://HOST/APP or rtmps://HOST/APP, optionally followed by /KEY; or icecast://[USER@]HOST:PORT/MOUNT (icecasts:// for TLS)."`
	Key    string `json:"key" rule:"max=1000" doc:"The stream key or the Icecast password. Omit it to keep the key of an existing target whose URL is unchanged."`
	Paused bool   `json:"paused"`

	KeepFrame bool `json:"keepFrame" doc:"During a break, send black instead of the message, so that the encoding does not change."`
}

// View is a Setting without its keys.
type View struct {
	Targets []TargetView `json:"targets"`
}

// TargetView is a Target without its key.
type TargetView struct {
	ID     string `json:"id"`
	URL    string `json:"url"`
	Paused bool   `json:"paused"`

	KeepFrame bool `json:"keepFrame,omitempty"`
	Suspended bool `json:"suspended,omitempty" doc:"It was paused because a user who may have added it lost access."`
	Narrowed  bool `json:"narrowed,omitempty" doc:"It was paused because the stream's audience was narrowed."`
}

// View returns the setting without its keys.
func (s Setting) View() (v View) {
	for _, t := range s.Targets {
		v.Targets = append(v.Targets, TargetView{
			ID:        t.ID,
			URL:       t.URL,
			Paused:    t.Paused,
			KeepFrame: t.KeepFrame,
			Suspended: t.Suspended,
			Narrowed:  t.Narrowed,
		})
	}
	return v
}

// FieldError reports an invalid field of a Request. Its Text completes a sentence that starts with
// the field's name.
type FieldError = api.FieldError

// Apply validates the request and returns the new setting. ownKey is the stream's own key, which no
// target may use. isAdmin is true if an administrator made the request, which allows
// private addresses. The error is a *FieldError or wraps fetch.ErrForbidden.
func (r Request) Apply(old Setting, ownKey string, isAdmin bool) (s Setting, err error) {
	for i, in := range r.Targets {
		t, err := in.resolve(old, isAdmin)
		if err == nil {
			err = t.checkKey(ownKey, s.Targets)
		}
		if invalid, ok := errors.AsType[*FieldError](err); ok {
			invalid.Field = fmt.Sprintf("targets[%d].%s", i, invalid.Field)
		}
		if err != nil {
			return Setting{}, err
		}
		s.Targets = append(s.Targets, t)
	}
	return s, nil
}

// checkKey rejects a target that uses the stream's own key, or that repeats one of the others.
func (t Target) checkKey(ownKey string, others []Target) error {
	if t.Key == ownKey {
		return api.Invalid("key", "must be the target's key, not the key of this stream")
	}
	for _, other := range others {
		hasSameDestination := other.URL == t.URL && other.Key == t.Key
		if other.ID == t.ID || hasSameDestination {
			return api.Invalid("key", "is already used by another target")
		}
	}
	return nil
}

// resolve converts the input to a Target. It keeps the saved key of an existing target whose URL is
// unchanged.
func (in RequestedTarget) resolve(old Setting, isAdmin bool) (Target, error) {
	address, key := trim(in.URL), trim(in.Key)
	t := Target{ID: rand.Text()[:8]}
	if i := slices.IndexFunc(old.Targets, func(o Target) bool { return o.ID == in.ID }); i >= 0 {
		t = old.Targets[i]
	}
	t.Paused, t.KeepFrame = in.Paused, in.KeepFrame
	t.Narrowed = t.Narrowed && t.Paused
	// A saved key is never sent to a different URL, because the user could then capture the key on
	// their own server.
	if key == "" && address != "" && address == t.URL {
		return t, nil
	}
	u, key, err := splitAddress(address, key)
	if err != nil {
		return t, err
	}
	t.URL, t.Key, t.Admin = u.String(), key, isAdmin
	if !isAdmin {
		err = fetch.CheckHost(u.Hostname())
	}
	return t, err
}

// trim removes the spaces and invisible characters that copying and pasting leaves around a value.
func trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
}

// splitAddress moves the secret parts of an address into the key. The query is always moved. The
// last path segment is also moved if no separate key was given.
func splitAddress(address, key string) (*url.URL, string, error) {
	errURL := api.Invalid("url",
		"must have the form rtmp://HOST/APP or rtmps://HOST/APP, without a username or password, or icecast://HOST:PORT/MOUNT")
	u, err := url.Parse(address)
	if err != nil {
		return nil, "", errURL
	}
	if defaultPorts[u.Scheme] == "" || u.Hostname() == "" || u.Fragment != "" || !hasValidPort(u) {
		return nil, "", errURL
	}
	if strings.HasPrefix(u.Scheme, "icecast") {
		return splitIcecastAddress(u, key)
	}
	app := strings.Trim(u.Path, "/")
	// The last path segment is the key if no key was given, or if the user has entered it in both fields.
	if i := strings.LastIndexByte(app, '/'); i >= 0 && (key == "" || key == app[i+1:]) {
		app, key = app[:i], app[i+1:]
	}
	if app == "" || u.User != nil {
		return nil, "", errURL
	}
	if key == "" {
		return nil, "", api.Invalid("key", "is required")
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: "/" + app}, keyWithQuery(key, u.RawQuery), nil
}

// hasValidPort reports whether a URL has no port or a 16-bit port number.
func hasValidPort(u *url.URL) bool {
	if u.Port() == "" {
		return true
	}
	_, err := strconv.ParseUint(u.Port(), 10, 16)
	return err == nil
}

// keyWithQuery appends a query to a key, which may already have one.
func keyWithQuery(key, query string) string {
	switch {
	case query == "":
		return key
	case strings.Contains(key, "?"):
		return key + "&" + query
	}
	return key + "?" + query
}

// splitIcecastAddress moves the password of an address into the key, unless a key was given.
func splitIcecastAddress(u *url.URL, key string) (*url.URL, string, error) {
	// Some servers use the mount point "/". An "@" in the path is the rest of an unescaped password.
	if u.Path == "" || strings.Contains(u.Path, "@") || u.RawQuery != "" || strings.Contains(u.User.Username(), ":") {
		return nil, "", api.Invalid("url", "must have the form icecast://HOST:PORT/MOUNT or icecast://USER@HOST:PORT/MOUNT")
	}
	password, _ := u.User.Password()
	key = cmp.Or(key, password)
	if key == "" {
		return nil, "", api.Invalid("key", "is required")
	}
	public := &url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}
	// "source" is Icecast's default user name, so it need not be stored.
	if name := u.User.Username(); name != "" && name != "source" {
		public.User = url.User(name)
	}
	return public, key, nil
}
