// Package mediacheck checks Shoal's playlists and media with third-party software: ffmpeg, and the
// Node.js parsers that players are built on (hls-parser, m3u8-parser and mp4box). package-lock.json
// pins the parsers, and "npm ci" in this directory installs them. Each check returns the parsed
// result together with the tool's warnings and errors. One known false alarm is ignored; see
// PlaylistResult.PartLimitIgnored.
//
// DecodePulses checks that audio stays with video when its frames are played back to back.
//
// The package also provides PeerTube's P2P players as a web page.
//
// # Dependencies
//
// Those players are prebuilt bundles that need none of their declared npm dependencies, so
// package.json replaces each dependency with an empty package, the directory "none".
package mediacheck
