// Package hlscheck validates low-latency HLS. It follows a live stream over HTTP as a player does,
// fetches every part of every rendition, and reports violations of Shoal's own rules and of
// draft-pantos-hls-rfc8216bis ("the draft" in comments).
//
// Follow starts two goroutines per rendition, one per preload hint and one for the classic
// playlists. It waits for all of them before it returns. A classic playlist is a plain HLS playlist
// without parts. The validator shares only the file name grammar with the playlist writer, and it
// parses media with a different library than Shoal uses to write it.
package hlscheck
