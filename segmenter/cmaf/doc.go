// Package cmaf writes init segments (ftyp+moov) and single-track chunks (moof+mdat) in the
// fragmented ISO base media file format (ISO/IEC 14496-12), as restricted by CMAF (ISO/IEC
// 23000-19).
//
// It does no I/O and reads no clock, so the same samples produce the same bytes on every node.
// Package segmenter/cutter decides where chunks begin and end.
package cmaf
