// Package flv parses the payloads of RTMP media messages, which are FLV tag bodies. It converts
// audio and video tags to ingest.Packet and script tags to ingest.Announcement.
//
// The codecs in codec.Formats are supported in their legacy and enhanced forms, including
// multitrack video. Other codecs are rejected by name. Comments cite Adobe's "Video File Format
// Specification, Version 10.1", annex E, as FLV, and Veovera's "Enhanced RTMP (V2)" as E-RTMP.
//
// The package does no I/O and keeps only the stream's parameters. It does not parse access units
// (see internal/media/codec) or change timestamps (see ingest/normalize).
package flv
