// Package live holds the recent media of live streams in memory and distributes it to readers. A
// Hub contains Streams, and a Stream has a Window for each rendition.
//
// One writer, the segmenter or a relay from another node, feeds a Stream with init segments and
// chunks. The Stream assembles them into parts and segments, and after each change publishes a new
// immutable Window, which any number of readers may hold. The writer never waits for a reader.
//
// The package has no long-running goroutines, and parses no chunks. Their numbers determine where
// segments and the main rendition's parts end. For playlists, see internal/live/m3u8 and relay/hls.
//
// # Terms
//
//   - A chunk is one video frame or up to 100 ms of audio in CMAF format. Chunks make up parts, the
//     unit of low-latency HLS, and parts make up segments.
//   - A Window is a rendition's recent segments. A segment is listed once it has appeared in a
//     Window, and so in a playlist.
//   - An init (media.Init) holds the decoder configuration for the chunks that follow it. A run is
//     the media from one init to the next.
//   - The ingest node is the node that receives the encoder's media. An epoch is a number that
//     increases each time an ingest node claims the stream.
//   - A rendition is one version of the stream that a player can choose: the main one (media.Main),
//     audio only, or an alternate, which is an additional video quality such as 360p.
//   - A classic playlist is one without low-latency parts.
//   - A break is a period in which the encoder is disconnected or paused. A filler is a generated
//     segment that some playlists list during it.
package live
