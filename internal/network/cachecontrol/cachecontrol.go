// Package cachecontrol has every Cache-Control value that lets a response be kept for a minute or more.
//
// A video or an image can be deleted or restricted at any time. A shared cache, such as a proxy, must
// therefore ask again after a minute (s-maxage, RFC 9111, section 5.2.2.10), which an ETag makes cheap.
// A browser may keep what its own user has already received.
package cachecontrol

const (
	// Media is for public content that never changes under its URL.
	Media = "public, max-age=31536000, s-maxage=60, immutable"
	// PrivateMedia replaces Media for a request with a token. An hour lets the viewer seek back, and the
	// token expires not much later.
	PrivateMedia = "private, max-age=3600, immutable"
	// OneDay is for a public image that rarely changes under its URL.
	OneDay = "public, max-age=86400, s-maxage=60"
	// TenMinutes is for a description of public content.
	TenMinutes = "public, max-age=600, s-maxage=60"
	// OneMinute is for public content that can change under its URL, and for caches that may ignore s-maxage.
	OneMinute = "public, max-age=60"
)

// These are only for the program's own files and data, which nobody can withdraw.
const (
	// Program is for a script or style sheet whose URL changes with its content.
	Program = "public, max-age=31536000, immutable"
	// Constants is for a list that changes only with the program.
	Constants = "public, max-age=3600"
)
