// Package hls serves live streams over HLS and low-latency HLS. It maps requests under Prefix to
// playlists, parts, segments and init segments in memory, holds blocking requests, and sets cache
// headers. Requests for media that is not in memory go to an archive (see relay/vod).
//
// Request handling uses the types Request and Answer instead of net/http, and Server.ServeHTTP is a
// thin adapter. A playlist is rendered on first request, once per version of its rendition's window
// (the recent segments in memory), and shared by all viewers. Media is never copied. A Gate reports
// which streams are public. Playlists of other streams are rendered per request, with the viewer's
// token in every URI. In a cluster, multivariant playlists list every node, and players choose one
// from a steering manifest (see Server.Steer and Steering). HashFile names the list of segment
// hashes for PeerTube's players.
//
// A held request waits on its own goroutine; the package starts no goroutines. It does not parse
// media or identify viewers.
//
// A classic playlist serves players without low-latency HLS. It lists merged segments, each of
// which concatenates the short segments from one keyframe to the next. Two kinds of file are
// generated on request from a segment (see Original): an MPEG-TS copy, and a filler that covers a
// break in the broadcast.
package hls
