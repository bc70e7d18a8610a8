// Package live holds the recent media of live streams in memory and distributes it to readers. A
// Hub contains Streams, and a Stream has a Window for each rendition.
//
// One writer, the segmenter or a relay from another node, feeds a Stream with init segments and
// chunks. The Stream assembles them into parts and segments, and after each change publishes a new
// immutable Window, which any number of readers may hold. The writer never waits for a reader.
//
// A chunk is one video frame or up to 100 ms of audio in CMAF format. An init (media.Init) holds
// the decoder configuration for the chunks that follow it, and a run is the media from one init to
// the next. The ingest node is the node that receives the encoder's media. An epoch is a number
// that increases each time an ingest node claims the stream. A "classic" playlist is one without
// low-latency parts. A rendition is one version of the stream that a player can choose: the main
// one (media.Main), audio only, or an alternate, which is an additional video quality such as 360p.
// A break is a period in which the encoder is disconnected, and a filler is a generated segment
// that some playlists list during it.
//
// The package starts no goroutines and does not parse chunks. The chunks' numbers determine where
// segments and the main rendition's parts end. For playlists, see internal/live/m3u8 and relay/hls.
package live
