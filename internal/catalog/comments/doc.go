// Package comments stores threaded comments and ratings. Both the authors and the videos can be
// local or remote. The package maintains each video's counts, so that a list can show them by
// reading one row per video.
//
// SQL triggers delete comments and ratings with their video or account. They also add a comment on
// a public local video to the change log (see catalog.News and ParseChangeKey), unless it is a
// remote comment that is not forwarded. This package's tables must therefore be registered after
// the catalog's.
//
// In table, command and field names, a "remark" is a comment, and a "letter" is a remote activity
// that is kept for forwarding.
//
// The package does no network I/O. Callers are responsible for authorization.
package comments
