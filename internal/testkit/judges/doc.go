// Package judges checks Shoal's playlists and media with third-party software: ffmpeg, and the
// Node.js parsers that players are built on (hls-parser, m3u8-parser and mp4box). package-lock.json
// pins the parsers, and "npm ci" in this directory installs them. Each check runs one process. It
// returns the parsed result together with the tool's warnings and errors. One known false alarm is
// ignored; see PlaylistResult.PartLimitIgnored.
//
// The package also provides PeerTube's P2P players as a web page. The players are prebuilt bundles
// that need none of their declared dependencies, so the empty package in the directory "none" is
// installed in place of those dependencies.
package judges
