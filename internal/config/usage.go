package config

import (
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"
)

// usageWidth is the column at which Usage wraps descriptions.
const usageWidth = 80

// flagHelp documents the flag of one configuration key.
type flagHelp struct {
	path        string
	placeholder string // for the value; empty for a boolean
	description string // includes the default only if that is computed at run time
}

// flagGroups lists every flag in the order that Usage prints them.
var flagGroups = []struct {
	title string
	flags []flagHelp
}{
	{"Common flags", []flagHelp{
		{"config", "FILE", "YAML configuration file (default: none)"},
		{"data", "DIR", "Data directory (default: /var/lib/shoal for root, otherwise $XDG_DATA_HOME/shoal or ~/.local/share/shoal)"},
		{"http", "ADDR", "HTTP listen address, as host:port or :port"},
		{"https", "ADDR", "HTTPS listen address; requires a certificate, see the TLS flags (default: disabled)"},
		{"rtmp", "ADDR", "RTMP listen address for encoders"},
		{"rtmps", "ADDR", "RTMPS listen address, such as :1936; requires --https and its certificate (default: disabled)"},
		{"srt", "ADDR", "SRT listen address for encoders, UDP, such as :8890 (default: disabled)"},
		{"webrtc", "ADDR", "WebRTC and STUN listen address, UDP and TCP, such as :8189 (default: disabled)"},
		{"webtransport", "ADDR", "WebTransport listen address, UDP, such as :8080 (default: disabled)"},
		{"icecast", "ADDR", "Listen address for Icecast sources and radio listeners, such as :8000 (default: disabled)"},
		{"rtsp", "ADDR", "RTSP listen address for encoders and players, such as :8554; also uses UDP 8554 and 8555 (default: disabled)"},
		{"public_url", "URL", "Public URL of the instance, such as https://live.example.org (default: taken from each request)"},
		{
			"root_password", "PASSWORD",
			"Initial password of the root user; prefer the environment variable (default: generated and printed on first start)",
		},
		{"log.level", "LEVEL", "Log level: debug, info, warn or error"},
		{"log.format", "FORMAT", "Log format: text or json"},
	}},
	{"TLS flags", []flagHelp{
		{"tls.cert", "FILE", "PEM certificate chain, reloaded when it changes"},
		{"tls.key", "FILE", "PEM private key of the certificate"},
		{"tls.local_ca", "", "Issue certificates from the instance's own certificate authority"},
		{"tls.acme", "", "Obtain certificates automatically with ACME"},
		{"tls.hosts", "LIST", "Hostnames to obtain certificates for; the local CA also accepts IP addresses"},
		{"tls.acme_directory", "URL", "ACME directory (default: Let's Encrypt)"},
		{"tls.acme_email", "EMAIL", "Contact address of the ACME account"},
		{"tls.acme_roots", "FILE", "PEM root certificates for verifying a private ACME server (default: system roots)"},
	}},
	{"HTTP flags", []flagHelp{
		{"http3", "", "Also serve HTTP/3, on the UDP address of --cluster.listen, or of --https if that is empty"},
		{"listen.max_connections", "N", "Maximum open connections, counted separately for HTTP and HTTPS"},
		{"listen.proxies", "LIST", "Networks of reverse proxies whose X-Forwarded-For header is trusted"},
		{"metrics.allow", "LIST", "Networks allowed to read /metrics"},
	}},
	{"Ingest flags", []flagHelp{
		{"lives", "YAML", "Predefined live streams, such as '[{name: stage, key: SECRET}]'"},
		{"ingest.max_connections", "N", "Maximum encoder connections"},
		{"ingest.max_pending", "N", "Maximum encoder connections that are not publishing yet"},
		{"ingest.max_pending_per_address", "N", "Maximum pending connections per IPv4 address or IPv6 /64"},
		{"ingest.publish_timeout", "DURATION", "Time allowed between connecting and publishing"},
		{"ingest.idle_timeout", "DURATION", "Disconnect an encoder that sends no media for this long"},
		{"ingest.max_bit_rate", "N", "Maximum sustained bit rate per encoder, in bit/s"},
		{
			"srt_passphrase", "TEXT",
			"Passphrase that SRT encoders must encrypt with; prefer the environment variable (default: no encryption)",
		},
		{"broadcast.grace", "DURATION", "How long a stream waits for its encoder to reconnect before it ends"},
		{"broadcast.takeover", "DURATION", "How long an encoder must be idle before another one with the same stream key can replace it"},
	}},
	{"Playback flags", []flagHelp{
		{"live.window", "DURATION", "Maximum duration of each stream's in-memory buffer"},
		{"limits.memory_bytes", "SIZE", "Memory budget of the node (default: three quarters of the RAM or cgroup limit)"},
		{
			"limits.uplink_bit_rate", "N",
			"Bit rate for all viewers of the node together, in bit/s (default: the value in Admin > Reach people at home, or unlimited)",
		},
		{"live.bytes", "SIZE", "Maximum size of each stream's in-memory buffer"},
		{"live.floor", "DURATION", "Minimum duration buffered, even if that exceeds --live.bytes"},
		{"live.listed", "DURATION", "Duration listed in live playlists, at most half of the buffer"},
		{
			"hls.part_hold_back", "N",
			"Distance of players from the live edge, in parts of 0.21 s; higher values reduce stalls and add latency",
		},
		{"hls.max_held", "N", "Maximum blocking LL-HLS requests on this node"},
		{"hls.max_held_per_live", "N", "Maximum blocking LL-HLS requests per stream"},
		{"ice.advertise", "LIST", "Public addresses that are forwarded to --webrtc, as host or host:port"},
		{"rtsp_playback.max_connections", "N", "Maximum RTSP players on this node; 0 disables RTSP playback"},
		{"whep.max_connections", "N", "Maximum WebRTC viewers on this node, which admits fewer if its CPU is busy; 0 disables WHEP"},
		{
			"moq.max_connections", "N",
			"Maximum WebTransport and WebSocket viewers on this node; further viewers use HLS, and 0 disables both",
		},
		{"radio.max_listeners", "N", "Maximum radio listeners on this node; 0 disables /listen"},
		{"radio.max_per_address", "N", "Maximum radio listeners per IPv4 address or IPv6 /64"},
	}},
	{"Authentication flags", []flagHelp{
		{"auth.access", "DURATION", "Lifetime of access tokens"},
		{"auth.refresh", "DURATION", "Lifetime of refresh tokens"},
		{"auth.media", "DURATION", "Lifetime of links to non-public media"},
	}},
	{"Storage flags", []flagHelp{
		{"storage.reserve_bytes", "SIZE", "Disk space that recordings leave free"},
		{"storage.reserve_percent", "N", "Percentage of the disk that recordings leave free; the larger reserve applies"},
		{"recordings.copies", "N", "Number of replicas of each recording"},
		{"recordings.copy_rate", "N", "Rate limit for replication, and separately for S3 uploads, in bytes/s"},
		{"s3.endpoint", "URL", "S3-compatible server that stores a replica of every recording (default: disabled)"},
		{"s3.bucket", "NAME", "Name of an existing bucket"},
		{"s3.region", "NAME", "Region of the bucket (default: detected)"},
		{"s3.access_key", "KEY", "Access key with list, read, write and delete permissions"},
		{"s3.secret_key", "KEY", "Secret key; prefer the environment variable"},
		{"s3.prefix", "PREFIX", "Prefix for object keys, such as shoal/"},
		{"s3.path_style", "", "Use path-style instead of virtual-hosted-style URLs"},
	}},
	{"Cluster flags", []flagHelp{
		{"cluster.listen", "ADDR", "UDP listen address for traffic between nodes; empty disables clustering"},
		{"cluster.name", "NAME", "Display name of this node (default: the hostname)"},
		{"cluster.site", "NAME", "Name of this node's local network; each stream is sent to a site only once"},
		{"cluster.timing", "PROFILE", "Heartbeat and election timeouts: lan, wifi or wan"},
		{"cluster.advertise", "LIST", "host:port addresses that other nodes connect to (default: this machine's addresses)"},
		{"cluster.url", "URL", "URL at which viewers reach this node directly"},
		{"cluster.rtmp", "ADDR", "host:port at which encoders reach this node directly (default: this machine's address)"},
		{"cluster.virtual_ip", "IP", "Floating IP: an unused address on the local network that one healthy node holds"},
		{"cluster.virtual_name", "NAME", "mDNS name of the floating IP (default: shoal-cluster.local)"},
	}},
	{"Federation flags", []flagHelp{
		{"federation.enabled", "", "Federate with remote instances; requires an https --public-url"},
		{"federation.private", "LIST", "Private networks in which remote instances may be contacted"},
		{"federation.roots", "FILE", "PEM root certificates for verifying remote instances (default: system roots)"},
	}},
	{"Appliance flags", []flagHelp{
		{"appliance.helper", "FILE", "Socket of shoal-helper, set by the appliance image (default: disabled)"},
		{"appliance.update_url", "URL", "Update bundle that admins can download; {board} is the board's name"},
	}},
}

const usageFooter = `Flags override environment variables, which override the configuration file.
Write a DURATION as 90s or 1m30s, a SIZE as 500kB or 12MiB, and a LIST with
commas. To turn a boolean flag off, append =false.
`

// Usage writes every flag with its environment variable, description and default.
func Usage(w io.Writer) error {
	defaults := map[string]string{}
	for _, k := range Default().keys() {
		defaults[k.path] = k.format()
	}
	var b strings.Builder
	for _, group := range flagGroups {
		fmt.Fprintf(&b, "%s:\n", group.title)
		for _, f := range group.flags {
			k, text := key{path: f.path}, f.description
			describesDefault := strings.Contains(text, "(default: ")
			if value := defaults[f.path]; value != "" && !describesDefault {
				text += " (default: " + value + ")"
			}
			fmt.Fprintf(&b, "  %-38s $%s\n", k.flag()+" "+f.placeholder, k.env())
			writeWrapped(&b, text)
		}
		b.WriteString("\n")
	}
	_, err := io.WriteString(w, b.String()+usageFooter)
	return err
}

// format returns the key's value in flag syntax, or "" if it is an empty string or list.
func (k key) format() string {
	text := fmt.Sprint(k.value.Interface())
	switch v := k.value; {
	case v.Kind() == reflect.String:
		return v.String()
	case v.Kind() == reflect.Slice:
		// Turn "[a b]" into "a, b".
		return strings.ReplaceAll(strings.Trim(text, "[]"), " ", ", ")
	case v.Type() == reflect.TypeFor[time.Duration]():
		// Shorten "1h0m0s" to "1h", and "5m0s" to "5m".
		return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(text)
	case isBytes(k.path) && v.Int()%(1<<20) == 0:
		return fmt.Sprintf("%dMiB", v.Int()>>20)
	}
	return text
}

// writeWrapped writes text as indented lines of at most usageWidth columns.
func writeWrapped(b *strings.Builder, text string) {
	const indent = "     "
	line := indent
	for word := range strings.FieldsSeq(text) {
		if len(line)+1+len(word) > usageWidth {
			b.WriteString(line + "\n")
			line = indent
		}
		line += " " + word
	}
	b.WriteString(line + "\n")
}
