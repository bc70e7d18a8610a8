// Package wire encodes and decodes WebTorrent tracker messages, as sent by p2p-media-loader and
// bittorrent-tracker. They are JSON, and a binary string has one character from U+0000 to U+00FF
// per byte.
//
// Messages that are longer, deeper or have more items than a player would send are rejected.
// Unknown fields are never forwarded.
package wire
