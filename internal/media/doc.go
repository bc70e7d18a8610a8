// Package media defines the basic types of a live stream: tracks, access units, chunks, parts,
// segments and renditions.
//
// It imports no other Shoal package. Package internal/media/codec parses codec data, and
// segmenter/cutter decides where parts and segments end.
package media
