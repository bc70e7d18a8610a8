// Package cards generates link previews for videos, playlists, channels and accounts. It serves
// oEmbed, and builds the elements of a page's <head> (title, description, OpenGraph, Twitter,
// schema.org, feed links).
//
// Previews include only what anyone with the link may see, and nothing that changes during
// playback. All text is escaped.
//
// Package federation explains the terms in exported names.
package cards
