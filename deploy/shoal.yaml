# Shoal configuration. This file lists every key with its default value. All keys are optional, so
# you only need to keep the ones you change. Unknown keys are rejected.
#
# Load the file with --config FILE or SHOAL_CONFIG=FILE. Every key is also an environment variable
# and a flag: log.level is SHOAL_LOG_LEVEL and --log.level. Flags override environment variables,
# which override this file.
#
#   shoal config check --config FILE    validates the configuration
#   shoal config print --config FILE    shows the effective values and where each was set
#
# Admins can set the protocols, HTTPS, the public URL and federation in the browser. A value that you
# change here wins. To lock a protocol as the installer set it, remove the comment after its value.
#
# Write durations as 90s or 1m30s. Keys that end in "bytes" accept sizes: 500000, 500kB, 12MiB.

# Data directory for the database, recordings and certificates. If empty: /var/lib/shoal for root,
# otherwise $XDG_DATA_HOME/shoal or ~/.local/share/shoal. A running node writes its listen
# addresses to addresses.json in this directory.
data: ""

# Listen addresses, as host:port. An empty host means all interfaces. Port 0 picks a free port.
http: ":8080" # web UI, API, playlists, media, /healthz, /readyz and /metrics
https: ""     # the same over TLS, with HTTP/2; requires the tls section; empty disables it
rtmp: ":1935" # encoders publish to rtmp://HOST:1935/live/KEY

# Listen address for RTMP over TLS, usually ":1936". Requires https and uses its certificates.
# Empty, the default, disables it.
rtmps: ""

# UDP listen address for SRT encoders. Empty, the default, disables it. The installer sets ":8890"
# on a new installation.
srt: ""
# If set, every SRT encoder must encrypt with this passphrase of 10 to 79 bytes.
srt_passphrase: ""

# Listen address for WebRTC (playback and WHIP) and STUN, on both UDP and TCP. Empty, the default,
# disables it. The installer sets ":8189" on a new installation.
webrtc: ""

# UDP listen address for WebTransport playback. Empty, the default, disables it, and viewers get the
# same stream over WebSocket. The installer sets ":8080" on a new installation.
webtransport: ""

# Listen address for Icecast sources and radio listeners. Empty, the default, disables it; listeners
# can always use the HTTP port. The installer sets ":8000" on a new installation.
icecast: ""

# Listen address for RTSP encoders and players. Media over UDP uses the same port, rounded up to an
# even number, and the next. Empty, the default, disables it; pulling from cameras does not need it.
# The installer sets ":8554" on a new installation.
rtsp: ""

# Offer HTTP/3 to HTTPS clients, on the UDP address of cluster.listen (or of https, if
# cluster.listen is empty). It takes roughly twice the CPU of HTTP/2. Browsers use it only with
# a publicly trusted certificate. If the https port is below 1024, the UDP port must be too.
http3: false

# Public URL of the instance, without a path, such as https://live.example.org. If empty, links use
# the host of each request.
public_url: ""

# Initial password of the root user, used only on first start. If empty, Shoal generates a password
# and prints it once. Prefer SHOAL_ROOT_PASSWORD to storing it in this file.
root_password: ""

# Certificates for HTTPS. Choose one of the three options.
tls:
  # Option 1: your own certificate chain and private key, as PEM files. Shoal reloads the files
  # when they change.
  cert: ""
  key: ""
  # Option 2: a local certificate authority (CA), shared by all nodes. Install
  # http://HOST:8080/ca.pem once on each viewer's device. The CA is valid only for local addresses
  # and the hosts below. Certificates are renewed automatically.
  local_ca: false
  # Option 3: automatic certificates (ACME) for the hosts below, shared by all nodes. On each host,
  # port 80 must reach the http listener, or port 443 the https listener.
  acme: false
  acme_directory: "" # ACME directory URL; Let's Encrypt if empty
  acme_email: ""     # contact address of the ACME account
  acme_roots: ""     # PEM file with the root certificates of a private ACME server
  # Hostnames for options 2 and 3. The local CA also accepts IP addresses, and always includes
  # localhost, HOSTNAME.local and the machine's local addresses.
  hosts: []

listen:
  # Maximum open connections, counted separately for HTTP, HTTPS and HTTP/3. HTTP/3 is also capped
  # at 256 in total and 96 per client address. At the limit, idle connections are closed to make room.
  max_connections: 10000
  # Networks of trusted reverse proxies. Shoal reads the client address from their X-Forwarded-For
  # header, so that rate limits apply to each client and not to the proxy.
  proxies: [127.0.0.0/8, "::1/128"]

# At either limit, current viewers keep playing and new ones are told that the server is full.
limits:
  # Memory budget. 0 means three quarters of the RAM, or of the cgroup limit if that is lower.
  memory_bytes: 0
  # Bit rate for all viewers together, in bit/s. 0 means the value in
  # Admin > Reach people at home, or unlimited.
  uplink_bit_rate: 0

log:
  level: info  # debug, info, warn or error
  format: text # text or json

metrics:
  # Networks allowed to read /metrics. Proxied requests are always rejected.
  allow: [127.0.0.0/8, "::1/128", 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, "fc00::/7", "fe80::/10"]

# Limits for encoders, such as OBS.
ingest:
  max_connections: 256        # all encoder connections
  max_pending: 64             # connections that are not publishing yet
  max_pending_per_address: 24 # pending connections per IPv4 address or IPv6 /64
  publish_timeout: 10s        # time allowed between connecting and publishing (100ms to 1m)
  idle_timeout: 30s           # disconnect after this long without media (100ms to 10m)
  max_bit_rate: 10000000      # sustained bit/s per encoder; allows bursts of 10 s of data

broadcast:
  # How long a stream waits for its encoder to reconnect before it ends (0s to 1h).
  grace: 1m0s
  # How long an encoder must be idle before another one with the same stream key can replace it
  # (1s to 1m).
  takeover: 3s

# The in-memory buffer of each live stream.
live:
  window: 1m0s    # maximum duration
  bytes: 12582912 # maximum size (12 MiB)
  floor: 20s      # minimum duration, even if that exceeds the maximum size
  listed: 30s     # duration listed in playlists, at most half of the buffer

hls:
  # Distance of players from the live edge, in parts of 0.21 s (3 to 30). Higher values reduce
  # stalls and add latency.
  part_hold_back: 3
  max_held: 10000         # maximum blocking requests (waiting for the next part) on this node
  max_held_per_live: 5000 # the same limit per stream

ice:
  # Public addresses that are forwarded to the webrtc port, as host or host:port. Set this behind
  # NAT or in a container. The machine's own addresses are always offered.
  advertise: []

rtsp_playback:
  # Maximum RTSP players on this node. 0 disables playback and keeps publishing.
  max_connections: 50

whep:
  # Maximum WebRTC viewers on this node. The player gets WebRTC and WebTransport only while the node
  # uses less than a quarter of its CPU, and WebSocket otherwise. 0 disables WHEP and keeps STUN.
  max_connections: 1000

moq:
  # Maximum WebTransport and WebSocket viewers on this node. Further viewers use HLS, which takes
  # more CPU than WebSocket and has more latency. 0 disables both.
  max_connections: 10000

radio:
  max_listeners: 5000  # clients of /listen on this node; 0 disables it
  max_per_address: 500 # per IPv4 address or IPv6 /64

auth:
  access: 24h0m0s   # lifetime of access tokens (1m to 8760h)
  refresh: 336h0m0s # refresh token lifetime; idle logins expire after it (auth.access to 8760h)
  media: 8h0m0s     # lifetime of links to non-public media (5m to 168h)

storage:
  # Disk space that recordings leave free for the database. The larger of the two applies.
  reserve_bytes: 268435456 # 256 MiB
  reserve_percent: 2

recordings:
  copies: 2          # replicas of each recording, if the cluster has enough nodes (1 to 8)
  copy_rate: 4194304 # bytes/s for fetching replicas, and separately for uploading to S3

# Optional S3-compatible object storage. The bucket stores every finished recording and its
# thumbnails, and counts as one of recordings.copies. Use the same settings on every node. Nodes
# proxy all reads, so viewers never connect to the bucket.
s3:
  endpoint: ""     # such as https://s3.example.org; empty disables S3
  bucket: ""       # must already exist
  region: ""       # detected if empty
  access_key: ""   # needs list, read, write and delete permissions
  secret_key: ""   # prefer SHOAL_S3_SECRET_KEY to storing it in this file
  prefix: ""       # prefix for object keys, such as shoal/
  path_style: true # set to false if the server requires virtual-hosted-style URLs

# See docs/cluster.md. A node sends no cluster traffic until it creates or joins a cluster.
cluster:
  listen: ":4433" # UDP address for traffic between nodes; empty disables clustering
  name: ""        # display name of this node; the hostname if empty
  site: ""        # name of this node's local network; each stream is sent to a site only once
  timing: lan     # heartbeat and election timeouts: lan, wifi or wan
  advertise: []   # host:port addresses that other nodes connect to; detected if empty
  url: ""         # URL at which viewers reach this node directly, such as https://node1.example.org
  rtmp: ""        # host:port at which encoders reach this node directly
  # A floating IP is an unused address on the local network that one healthy node holds. Set it on
  # one node, or under Admin > System > Servers.
  virtual_ip: ""
  virtual_name: "" # its mDNS name; shoal-cluster.local if empty

# Federation lets this instance follow, and be followed by, PeerTube, Mastodon and other Shoal
# instances. It requires an https public_url with a domain name. That domain identifies the instance
# and cannot be changed later. Use the same settings on every node.
federation:
  enabled: true
  # Private networks in which remote instances may be contacted, such as 192.168.1.0/24. Requests to
  # all other private addresses are blocked.
  private: []
  # PEM file with the root certificates for verifying remote instances; the system roots if empty.
  roots: ""

# The appliance image sets this through the environment. Leave it empty on other installations.
appliance:
  helper: "" # socket of shoal-helper, which performs root operations for the admin pages
  update_url: "" # bundle that Admin > System > Updates downloads, if not the build's own; {board} is the board's name, and update.json is beside it

# Predefined live streams. You can also create streams in the web UI.
#
# lives:
#   - name: main-stage               # used in the watch URL: /w/main-stage
#     key: a-long-secret-of-your-own # stream key for the encoder; use at least 12 characters
#     title: Main stage              # shown to viewers
#     replay: true                   # save a replay of each broadcast
lives: []
