// Package site serves this instance's public federation documents. Remote instances use them for
// discovery. They are NodeInfo, WebFinger, and ActivityPub actors, videos and their collections.
// Browsers are sent to the corresponding web page.
//
// It is read-only (see federation/inbox for incoming activities) and serves only what
// federation/publish renders. All of that is public, so requests are not authenticated.
package site
