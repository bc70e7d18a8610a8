// Package moderation stores the instance's moderation data. That data consists of abuse reports
// with their messages, instance-wide blocks, users' mutes, registration requests, hosts awaiting
// review, and the audit log of moderators and admins.
//
// Code that accepts, shows or forwards content checks it here first. Muted checks for instance-wide
// blocks, Admits also checks the review state of a host, Mutes lists a user's personal mutes, and
// Quiet removes blocked hosts from a delivery audience. Office is the service that ends existing
// relationships with blocked accounts and instances. Flags accepts reports from remote instances,
// which ActivityPub calls Flag activities.
//
// The package never changes local users' content. The REST API does that at a moderator's request.
package moderation
