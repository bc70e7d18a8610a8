// Package discussion exchanges comments and ratings with remote instances.
//
// A video's origin is the authority on its comments. Comments on local videos go to followers
// through the change log, and remote comments are forwarded unchanged, with their author's
// signature. A local comment on a remote video is sent to the origin, signed so that the origin can
// forward it. Other comments on a remote video are accepted only from its origin.
//
// Package comments stores the comments and ratings, and package delivery sends the activities. In
// exported names, "remarks" means comments and ratings. The HTML of a remote comment is converted
// to plain text.
package discussion
