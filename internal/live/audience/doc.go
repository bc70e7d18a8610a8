// Package audience counts current viewers and decides which views to count. It identifies a viewer
// by an 8-byte hash of the player's session ID. The salt changes at every start, so a hash cannot
// be traced to a viewer.
//
// Run periodically saves the view counts. Only Audience.Join starts a goroutine. The package keeps
// no addresses, stores nothing but counts and does not know who is logged in.
package audience
