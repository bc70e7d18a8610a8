package pull

import (
	"encoding/hex"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"shoal/ingest"
	"shoal/internal/api"
	"shoal/internal/api/payload"
	"shoal/internal/catalog/streamconfig"
)

// Request is an API request to set or change a stream's camera or source URL.
type Request struct {
	URL         string `json:"url" rule:"max=2000" doc:"An RTSP camera, a PeerTube or Shoal watch link, HLS, an Icecast stream or its playlist, or an SRT listener. It may contain credentials. Empty keeps the saved one."`
	Username    string `json:"username" rule:"max=200" doc:"Overrides the URL's. Saved credentials are kept as long as the host stays the same."`
	Password    string `json:"password" rule:"max=200" doc:"Overrides the URL's. For SRT, the passphrase."`
	Mute        bool   `json:"mute" doc:"Ignore the audio of a source that has video."`
	Fingerprint string `json:"fingerprint" rule:"max=200" doc:"SHA-256 of a self-signed certificate to trust, in hexadecimal."`

	MaxHeight    int    `json:"maxHeight" rule:"min=0,max=4320" doc:"Highest HLS variant to choose, in pixels; 0 for the best."`
	CreditName   string `json:"creditName" rule:"line,max=100" doc:"The origin's name, for viewers. The default is the host of creditUrl."`
	CreditURL    string `json:"creditUrl" rule:"max=500" doc:"The origin's page, for viewers. The default is the watch link, or the home page of a public HTTP server."`
	KeepSettings bool   `json:"keepSettings" doc:"Otherwise a new URL that is not RTSP turns off the replay, and makes a public stream unlisted if or when the instance federates."`

	Sound *Sound `json:"sound,omitempty" doc:"A sound card that replaces an RTSP camera's audio, unless mute is set. If absent, a camera keeps the saved one."`
}

// Setting is a stream's camera or source URL, as stored.
type Setting struct {
	URL      string `json:"url" narrow:"id,grant,off=suspended"` // has no user information, but path and query may hold secrets
	Username string `json:"username,omitempty" narrow:"none"`
	Password string `json:"password,omitempty" narrow:"none"`
	// LiteralPassword is tried if Password fails. It is the password exactly as entered, because
	// "%40" in a pasted URL may be either an escape or literal text.
	LiteralPassword string `json:"literalPassword,omitempty" narrow:"none"`
	Mute            bool   `json:"mute,omitempty" narrow:"prefer=true"`
	Fingerprint     string `json:"fingerprint,omitempty" narrow:"none"`

	MaxHeight    int    `json:"maxHeight,omitempty" narrow:"none"`
	CreditName   string `json:"creditName,omitempty" narrow:"title"`
	CreditURL    string `json:"creditUrl,omitempty" narrow:"clear"`
	KeepSettings bool   `json:"keepSettings,omitempty" narrow:"none"`
	// UnlistPending means that the setting was saved while the instance did not federate. Unlister
	// makes the stream unlisted once it does.
	UnlistPending bool `json:"unlistPending,omitempty" narrow:"none"`
	// Credit is what viewers are told about the origin: CreditName and CreditURL with their
	// defaults.
	Credit payload.Credit `json:"credit,omitzero"`

	Sound Sound `json:"sound,omitzero" narrow:"grant,off=mute"`

	streamconfig.Authorship
}

// View is a Setting without secrets.
type View struct {
	Address        string `json:"address" doc:"Scheme, host and port. The path is omitted, because some cameras put a password in it."`
	HasCredentials bool   `json:"hasCredentials"`
	Mute           bool   `json:"mute"`
	Fingerprint    string `json:"fingerprint"`
	MaxHeight      int    `json:"maxHeight"`
	CreditName     string `json:"creditName"`
	CreditURL      string `json:"creditUrl"`
	KeepSettings   bool   `json:"keepSettings"`
	Sound          *Sound `json:"sound,omitempty"`
	Suspended      bool   `json:"suspended,omitempty" doc:"Nothing is pulled, because a user who may have entered the URL lost access. Saving resumes it."`
}

// FieldError reports an invalid field of a Request. It never quotes the value.
type FieldError = api.FieldError

var (
	errURL = api.Invalid("url",
		"must be an http://, https://, rtsp:// or rtsps:// URL with a host, or an srt:// URL with a host and port")
	errAmbiguous = api.Invalid("url", "is ambiguous: enter the username and password separately, and write @ in the path as %40")
)

// View returns the setting without its secrets.
func (s Setting) View() View {
	u := s.url()
	view := View{
		Address: u.Scheme + "://" + u.Host, HasCredentials: s.Username != "" || s.Password != "", Mute: s.Mute, Fingerprint: s.Fingerprint,
		MaxHeight: s.MaxHeight, CreditName: s.CreditName, CreditURL: s.CreditURL, KeepSettings: s.KeepSettings,
		Suspended: s.Suspended,
	}
	if s.Sound.Device != "" {
		view.Sound = &s.Sound
	}
	return view
}

// Host returns the camera's host name or IP address.
func (s Setting) Host() string { return s.url().Hostname() }

func (s Setting) isCamera() bool { return strings.HasPrefix(s.URL, "rtsp") }

// isRestricted reports whether s pulls another server's stream, and the user has not set
// KeepSettings. Saving such a URL turns off the replay and makes a public stream unlisted (see
// Request.KeepSettings), because the owner may lack the right to republish the content.
func (s Setting) isRestricted() bool { return !s.isCamera() && !s.KeepSettings }

func (s Setting) url() *url.URL {
	u, err := url.Parse(s.URL)
	if err != nil {
		return &url.URL{}
	}
	return u
}

// Apply returns the setting that results from r. The old setting is nil if the stream has no camera
// yet. Errors are *FieldError.
func (r Request) Apply(old *Setting) (s Setting, err error) {
	if text := ingest.TrimKey(r.URL); text == "" && old != nil {
		s = *old
	} else if s, err = parseURL(text); err != nil {
		return Setting{}, err
	}
	if err := s.setCredentials(r, old); err != nil {
		return Setting{}, err
	}
	if s.Fingerprint, err = parseFingerprint(r.Fingerprint); err != nil {
		return Setting{}, err
	}
	s.Mute = r.Mute
	if old != nil && s.isCamera() {
		s.Sound = old.Sound // Puller.save applies r.Sound, which depends on the caller
	}
	s.MaxHeight, s.KeepSettings = r.MaxHeight, r.KeepSettings
	if err := s.setCredit(r.CreditName, r.CreditURL); err != nil {
		return Setting{}, err
	}
	return s, nil
}

// setCredentials combines the credentials that s has from its URL with the request's, which
// override them, and the saved ones. The old setting may be nil.
func (s *Setting) setCredentials(r Request, old *Setting) error {
	// Keep the saved credentials only if the address is unchanged. Another host must never receive
	// them.
	if old != nil && s.Username == "" && s.View().Address == old.View().Address {
		s.Username, s.Password, s.LiteralPassword = old.Username, old.Password, old.LiteralPassword
	}
	if name := strings.TrimSpace(r.Username); name != "" {
		s.Username = name
	}
	if r.Password != "" {
		s.Password, s.LiteralPassword = strings.TrimSpace(r.Password), r.Password
	}
	// For SRT, the password is a passphrase, which has no username.
	lacksUsername := s.Username == "" && s.Password != "" && s.url().Scheme != "srt"
	if lacksUsername || strings.ContainsFunc(s.Username, func(r rune) bool { return r < ' ' || r == '"' }) {
		return api.Invalid("username", "is required with a password, and must not contain quotes or control characters")
	}
	return nil
}

// parseFingerprint returns a pasted SHA-256 fingerprint as lower-case digits. It may be empty.
func parseFingerprint(text string) (string, error) {
	// openssl prints "sha256 Fingerprint=AB:CD:...".
	digits := text[strings.LastIndex(text, "=")+1:]
	digitGroups := strings.Fields(strings.ReplaceAll(digits, ":", ""))
	fingerprint := strings.ToLower(strings.Join(digitGroups, ""))
	invalid := api.Invalid("fingerprint", "must be a SHA-256 checksum of 64 hexadecimal digits")
	sum, err := hex.DecodeString(fingerprint)
	if err != nil {
		return "", invalid
	}
	if len(sum) != 0 && len(sum) != 32 {
		return "", invalid
	}
	return fingerprint, nil
}

// KeepsCamera reports whether r leaves the address and credentials unchanged. It returns false
// for a request that repeats the saved URL or credentials. Otherwise, a caller could use the
// outcome to confirm a guess of those secrets.
func (r Request) KeepsCamera(old Setting) bool {
	s, err := r.Apply(&old)
	// Without TLS, the fingerprint has no effect and the studio sends none.
	usesTLS := strings.HasSuffix(old.url().Scheme, "s") // rtsps or https
	sameTrust := s.Fingerprint == old.Fingerprint || !usesTLS
	return err == nil && sameTrust && r.URL == "" && r.Username == "" && r.Password == ""
}

var (
	// hostPrefix matches a host and port at the start of a URL's remainder.
	hostPrefix    = regexp.MustCompile(`^(\[[0-9a-fA-F:.]+(?:%[\w.-]+)?\]|[\w.-]+)(?::(\d+))?(?:[/?]|$)`)
	percentEscape = regexp.MustCompile(`%([0-9a-fA-F]{2})?`)
)

// parseURL reads a URL as people paste it, with a password that may contain unescaped @ : / ? # %.
func parseURL(text string) (s Setting, err error) {
	scheme, rest, _ := strings.Cut(strings.Trim(text, `"'<>`), "://")
	scheme = strings.ToLower(scheme)
	if !slices.Contains([]string{"rtsp", "rtsps", "http", "https", "srt"}, scheme) {
		return s, errURL
	}
	// Look for credentials unless the text starts with a full host: a name with a dot, or an IP
	// address, which has a dot or a bracket. An @ after such a host belongs to the path or query.
	host, port, _ := leadingHost(rest)
	startsWithFullHost := strings.ContainsAny(host, ".[")
	at := userInfoEnd(rest)
	switch {
	case at < 0: // no @ is followed by a host
	case !startsWithFullHost:
		name, password, _ := strings.Cut(rest[:at], ":")
		s.Username, s.Password, s.LiteralPassword = unescape(name), unescape(password), password
		rest = rest[at+1:]
	case !isIPAddress(host) && port != "":
		return s, errAmbiguous // "first.last:123/x@host" could also start with credentials
	}
	// In an HTTP URL, # starts a fragment, which is not sent. In other URLs it is kept as text.
	if strings.HasPrefix(scheme, "http") {
		rest, _, _ = strings.Cut(rest, "#")
	}
	_, port, hasHost := leadingHost(rest)
	if !hasHost || !isValidPort(scheme, port) {
		return s, errURL
	}
	u, err := url.Parse(scheme + "://" + escapePasted(rest))
	if err != nil {
		return s, errURL
	}
	s.URL = u.String()
	return s, nil
}

// leadingHost returns the host and the port, which may be "", with which text starts. An IPv6
// address keeps its brackets.
func leadingHost(text string) (host, port string, ok bool) {
	m := hostPrefix.FindStringSubmatch(text)
	if m == nil {
		return "", "", false
	}
	return m[1], m[2], true
}

func isIPAddress(host string) bool {
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil
}

// isValidPort reports whether a URL's port is usable. Only SRT has no default port.
func isValidPort(scheme, port string) bool {
	if port == "" {
		return scheme != "srt"
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n != 0
}

// escapePasted escapes what url.Parse would reject or cut off: spaces, each #, and each % that does
// not start a valid escape.
func escapePasted(text string) string {
	text = percentEscape.ReplaceAllStringFunc(text, func(escape string) string {
		if escape == "%" {
			return "%25"
		}
		return escape
	})
	return strings.NewReplacer("#", "%23", " ", "%20").Replace(text)
}

// userInfoEnd returns the index of the @ before the host, or -1. If several @ signs are followed by
// a valid host, it picks the first whose host is an IP address. If no host is an IP address, it
// picks the last.
func userInfoEnd(text string) int {
	end := -1
	for i, r := range text {
		if r != '@' {
			continue
		}
		if host, _, ok := leadingHost(text[i+1:]); ok {
			if isIPAddress(host) {
				return i
			}
			end = i
		}
	}
	return end
}

func unescape(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}
