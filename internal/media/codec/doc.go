// Package codec parses decoder configurations and access units, and supplies the codec details that
// init segments and playlists need. Formats lists the implementations of media.Codec.
//
// All values are immutable and safe for concurrent use, and no state is kept between access units.
// The package does not decode media or handle timestamps. Input is untrusted: damaged data causes
// an error, never a panic.
package codec
