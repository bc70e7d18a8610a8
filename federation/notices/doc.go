// Package notices stores the notifications that users see in the web UI: comments, replies,
// mentions, new followers, new videos in subscribed channels and, for moderators, items that need
// review.
//
// Triggers create a notification in the same transaction as the row that causes it, so no caller
// can forget to. A notification refers to its subject and shows only what still exists.
// Notifications of new videos are not stored but derived from the videos. A notification for all
// moderators is stored once.
//
// Users are not notified of their own actions or those of accounts that they mute. Nothing is sent
// outside the web UI.
package notices
