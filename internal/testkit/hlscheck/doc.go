// Package hlscheck validates low-latency HLS. It follows a live stream over HTTP as a player does,
// fetches every part of every rendition, and reports violations of Shoal's own rules and of
// draft-pantos-hls-rfc8216bis ("the draft" in comments).
//
// Follow starts two goroutines per rendition, one per preload hint and one for the classic
// playlists, and waits for them. A classic playlist is the plain HLS one, without parts. The
// validator shares only the file name grammar with the playlist writer, and parses media with a
// different library from the one that writes it.
package hlscheck
