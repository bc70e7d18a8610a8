// Package feeds serves RSS, Atom, JSON and podcast feeds under /feeds. A feed lists the videos of
// the instance, an account, a channel or a user's subscriptions. The subscriptions feed requires
// the user's feed token. A channel's podcast feed also lists upcoming, live and ended streams.
//
// Feeds contain at most one page of public videos. Responses are cached until the replicated state
// changes.
//
// Package federation explains the terms in exported names.
package feeds
