// Package wire encodes and decodes WebTorrent tracker messages, as sent by p2p-media-loader and
// bittorrent-tracker. The messages are JSON. Binary values, such as IDs, are encoded as strings
// with one character from U+0000 to U+00FF per byte.
//
// A message is rejected if it is larger or more complex than any that a player would send. Unknown
// fields are never forwarded.
package wire
