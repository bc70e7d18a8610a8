// Package recording implements the on-disk format of recordings. It writes and reads them, repairs
// them after a crash, merges replicas, and presents a recording as one MP4.
//
// A recording is a directory of runs. A Run is a sequence of consecutive segments of one rendition
// that share an init segment, and is stored in two append-only files. NAME.mp4 is a fragmented MP4
// with the init segment and the segments, byte for byte as they were served. NAME.idx has a header
// and a fixed-size entry per segment. Each entry is written after the media that it describes, so
// indexed media always exists. These files are enough to read a recording, even while it grows.
//
// A Section selects part of a recording, for a trimmed video. A Listing is a run's index without
// its media, and a Piece is a range of segments to copy from another replica. In this package,
// "download" means the single file that Recording.MP4 or Recording.ProgressiveMP4 generates from all
// runs of a rendition. HashCacheFile and SampleCacheFile name caches, which may be missing.
//
// A rendition is one version of the stream, such as the main one, a lower resolution or a language.
// A segment consists of chunks, each of which is one moof and mdat pair. An epoch is a number that
// increases whenever a node claims the stream. Files are treated as untrusted input, so
// inconsistent contents cause errors. Package segmenter/recorder decides what is recorded, and
// internal/storage/blob deletes recordings.
package recording
