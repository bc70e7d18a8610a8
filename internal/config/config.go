package config

import (
	"net/netip"

	"shoal/ingest/rtmp"
	"shoal/internal/catalog/auth"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/network/listen"
	"shoal/internal/network/webrtc"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/budget"
	"shoal/internal/sys/obs"
	"shoal/relay/hls"
	"shoal/relay/icecast"
	"shoal/relay/moq"
	"shoal/relay/rtsp"
	"shoal/relay/whep"
)

// Config is a node's complete configuration. deploy/shoal.yaml explains each key.
type Config struct {
	Data  string `yaml:"data"`  // data directory; after Load, an absolute path
	HTTP  string `yaml:"http"`  // host:port
	HTTPS string `yaml:"https"` // host:port, "" for off
	// HTTP3 serves HTTP/3 on the UDP socket of Cluster.Listen or, if that is "", at the HTTPS
	// address.
	HTTP3 bool   `yaml:"http3"`
	RTMP  string `yaml:"rtmp"` // host:port
	// RTMPS is host:port, or "" for off. It uses the certificates of HTTPS.
	RTMPS string `yaml:"rtmps"`
	// SRT is a UDP host:port, or "" for off.
	SRT string `yaml:"srt"`
	// SRTPassphrase, if set, is required of every SRT encoder.
	SRTPassphrase Secret `yaml:"srt_passphrase"`
	// WebRTC is host:port for both UDP and TCP, or "" for off.
	WebRTC string `yaml:"webrtc"`
	// WebTransport is a UDP host:port, or "" for off.
	WebTransport string `yaml:"webtransport"`
	// Icecast is host:port, or "" for off.
	Icecast string `yaml:"icecast"`
	// RTSP is host:port, or "" for off. RTP uses the UDP port with the same number, rounded up to
	// an even number, and RTCP uses the next UDP port.
	RTSP string `yaml:"rtsp"`
	// PublicURL is the instance's public base URL. If it is "", each request's host is used.
	PublicURL string `yaml:"public_url"`
	// RootPassword is the password for the root user, who is created at the first start. If it is
	// "", one is generated and printed.
	RootPassword Secret `yaml:"root_password"`

	TLS        listen.TLSConfig `yaml:"tls"`
	Listen     Listen           `yaml:"listen"`
	Limits     budget.Config    `yaml:"limits"` // memory and uplink budgets
	Log        obs.LogConfig    `yaml:"log"`
	Metrics    Metrics          `yaml:"metrics"`
	Ingest     rtmp.Config      `yaml:"ingest"`
	Broadcast  broadcast.Config `yaml:"broadcast"` // encoder reconnect and takeover timeouts
	Live       live.Config      `yaml:"live"`      // in-memory buffer of each stream
	HLS        hls.Config       `yaml:"hls"`
	ICE        webrtc.Config    `yaml:"ice"`
	WHEP       whep.Config      `yaml:"whep"`
	MoQ        moq.Config       `yaml:"moq"`
	Radio      icecast.Config   `yaml:"radio"`
	Auth       auth.Config      `yaml:"auth"`
	Storage    blob.Config      `yaml:"storage"`
	Recordings replica.Config   `yaml:"recordings"` // replicas of recordings
	S3         S3               `yaml:"s3"`
	Cluster    Cluster          `yaml:"cluster"`
	Federation Federation       `yaml:"federation"`
	Appliance  Appliance        `yaml:"appliance"`
	Lives      []Live           `yaml:"lives"` // streams declared in the configuration

	RTSPPlayback rtsp.Config `yaml:"rtsp_playback"`

	// Demo marks a demo node, whose pages show every visitor how to publish to it. It cannot be set
	// by a flag, an environment variable or the file.
	Demo bool `yaml:"-"`

	origins      origins
	installed    map[string]string // values that the installer wrote into the file, by key
	file         string
	warnings     []string // found while loading
	hostWithPort string   // "host:443" if public_url explicitly included that port
}

// File returns the path of the configuration file that Load read, or "" if it read none.
func (c *Config) File() string { return c.file }

// IsSet reports whether a key was set by a flag, an environment variable or the file.
func (c *Config) IsSet(key string) bool {
	_, ok := c.origins[key]
	return ok
}

// Listen configures the HTTP listeners.
type Listen struct {
	MaxConnections int            `yaml:"max_connections"` // applies to HTTP and HTTPS separately
	TrustedProxies []netip.Prefix `yaml:"proxies"`         // trusted to set X-Forwarded-For
}

// Metrics restricts access to /metrics to clients in the Allow networks.
type Metrics struct {
	Allow []netip.Prefix `yaml:"allow"`
}

// Default returns the default configuration. Data is empty until Load sets it.
func Default() *Config {
	return &Config{
		HTTP: ":8080",
		RTMP: ":1935",
		TLS:  listen.TLSConfig{Hosts: []string{}},
		Listen: Listen{MaxConnections: 10_000, TrustedProxies: []netip.Prefix{
			netip.MustParsePrefix("127.0.0.0/8"),
			netip.MustParsePrefix("::1/128"),
		}},
		Log: obs.DefaultLogConfig(),
		Metrics: Metrics{Allow: []netip.Prefix{
			netip.MustParsePrefix("127.0.0.0/8"),
			netip.MustParsePrefix("::1/128"),
			netip.MustParsePrefix("10.0.0.0/8"),
			netip.MustParsePrefix("172.16.0.0/12"),
			netip.MustParsePrefix("192.168.0.0/16"),
			netip.MustParsePrefix("fc00::/7"),
			netip.MustParsePrefix("fe80::/10"),
		}},
		Ingest:     rtmp.DefaultConfig(),
		Broadcast:  broadcast.DefaultConfig(),
		Live:       live.DefaultConfig(),
		HLS:        hls.DefaultConfig(),
		WHEP:       whep.DefaultConfig(),
		MoQ:        moq.DefaultConfig(),
		Radio:      icecast.DefaultConfig(),
		ICE:        webrtc.Config{Advertise: []string{}},
		Auth:       auth.DefaultConfig(),
		Storage:    blob.DefaultConfig(),
		Recordings: replica.DefaultConfig(),
		S3:         S3{PathStyle: true},
		Cluster:    Cluster{Listen: ":4433", Timing: "lan", Advertise: []string{}},
		Federation: Federation{Enabled: true, PrivateNetworks: []netip.Prefix{}},
		Lives:      []Live{},

		RTSPPlayback: rtsp.DefaultConfig(),
	}
}
