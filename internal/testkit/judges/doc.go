// Package judges checks Shoal's playlists and media with third-party software: ffmpeg, and the
// Node.js parsers that players are built on (hls-parser, m3u8-parser and mp4box). package-lock.json
// pins the parsers, and "npm ci" in this directory installs them. Each check runs one process and
// returns what it parsed and its warnings and errors, here called complaints. One known false alarm
// is ignored; see PlaylistResult.SetAside.
//
// The package also provides PeerTube's P2P players as a web page. They are prebuilt bundles, so the
// directory "none" replaces their declared dependencies.
package judges
