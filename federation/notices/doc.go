// Package notices stores the notifications that users see in the web UI. They cover comments,
// replies, mentions, new followers, new videos in subscribed channels and, for moderators, items
// that need review.
//
// SQL triggers create a notification in the same transaction as the row that causes it, so callers
// cannot forget to create it. A notification holds a reference to its subject, and is listed only
// while the subject exists. Notifications of new videos are not stored. They are derived from the
// videos when the list is read. A notification for all moderators is stored once.
//
// Users are not notified of their own actions or of actions by accounts that they mute. Nothing is
// sent outside the web UI.
package notices
