// Package m3u8 writes HLS playlists and defines the names of the files that they list. It covers
// low-latency media playlists and their delta updates, classic playlists without parts, playlists
// for recordings and rewind (DVR), and multivariant playlists with optional content steering. A
// token can be added to every URI.
//
// Playlists are appended to the caller's slice, with no other allocation and no I/O. Package
// relay/hls serves them. A "classic" playlist is a live media playlist without low-latency parts.
// Comments refer to draft-pantos-hls-rfc8216bis, revision 22, as "the draft".
package m3u8
