package rtmp

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"
)

// Options configures a Client. The zero value behaves like a typical encoder.
type Options struct {
	// ChunkSize is the outgoing chunk size in bytes, from 128 to 16,777,215. The default is 4,096,
	// as in OBS.
	ChunkSize int
	// Timeout limits the time from dialing until publishing is accepted. The default is 10 s.
	Timeout time.Duration
	// WriteTimeout limits the time to send one message. The default is 10 s.
	WriteTimeout time.Duration
	// FlashVer identifies the encoder to the server. The default is "FMLE/3.0 (compatible; Shoal)".
	FlashVer string
	// FullHeaders sends every message with a full header, as some hardware encoders do. By default,
	// headers are compressed as in ffmpeg.
	FullHeaders bool
	// ShortType3 omits the extended timestamp from continuation chunks, like librtmp and OBS before
	// late 2024. The specification requires repeating it.
	ShortType3 bool
	// TLS selects RTMPS. The server's certificate is verified against the system's roots.
	TLS bool
	// Dialer opens the connection. If it is nil, a zero net.Dialer is used.
	Dialer *net.Dialer
}

func (o Options) withDefaults() Options {
	if o.ChunkSize == 0 {
		o.ChunkSize = 4096
	}
	if o.Timeout == 0 {
		o.Timeout = 10 * time.Second
	}
	if o.WriteTimeout == 0 {
		o.WriteTimeout = 10 * time.Second
	}
	if o.FlashVer == "" {
		o.FlashVer = "FMLE/3.0 (compatible; Shoal)"
	}
	if o.Dialer == nil {
		o.Dialer = &net.Dialer{}
	}
	return o
}

// RefusedError is a server's rejection of a command.
type RefusedError struct {
	Command     string // "connect", "createStream" or "publish"
	Code        string // such as "NetStream.Publish.BadName"; may be empty
	Description string
}

// Error returns the command, the code and the description.
func (r *RefusedError) Error() string {
	return fmt.Sprintf("server rejected %s: %s %q", r.Command, r.Code, r.Description)
}

// ErrHandshake is wrapped by the error of a TLS or RTMP handshake that failed.
var ErrHandshake = errors.New("handshake")

// ErrURL means that an address does not have the form rtmp://HOST[:PORT]/APP/KEY.
var ErrURL = errors.New("invalid RTMP URL: expected the form rtmp://127.0.0.1:1935/live/key")

// Target is a parsed RTMP URL.
type Target struct {
	Addr string // host:port
	App  string // such as "live"; may contain slashes
	Key  string // the last path element, with any query
}

// ParseURL parses an address of the form rtmp://HOST[:PORT]/APP/KEY[?QUERY]. The default port is
// 1935.
func ParseURL(s string) (Target, error) {
	u, err := url.Parse(s)
	if err != nil {
		return Target{}, fmt.Errorf("%w: %w", ErrURL, err)
	}
	path := strings.TrimPrefix(u.EscapedPath(), "/")
	lastSlash := strings.LastIndexByte(path, '/')
	if u.Scheme != "rtmp" || u.Hostname() == "" || lastSlash <= 0 || lastSlash == len(path)-1 {
		return Target{}, ErrURL
	}
	t := Target{Addr: u.Host, App: path[:lastSlash], Key: path[lastSlash+1:]}
	if u.Port() == "" {
		t.Addr = net.JoinHostPort(u.Hostname(), "1935")
	}
	if u.RawQuery != "" {
		t.Key += "?" + u.RawQuery
	}
	return t, nil
}
