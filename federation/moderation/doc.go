// Package moderation stores abuse reports and their messages, instance-wide blocks and per-user
// mutes of accounts and instances, registration requests, the hosts whose videos need review, and
// the audit log of moderators and admins.
//
// Code that accepts, shows or forwards content checks it here first (Muted, Admits, Mutes, Quiet).
// Office is the service that ends existing relationships with blocked accounts and instances. Flags
// accepts reports from remote instances, which ActivityPub calls Flag activities.
//
// The package never changes local users' content. The REST API does that at a moderator's request.
package moderation
