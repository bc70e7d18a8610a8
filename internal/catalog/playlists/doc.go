// Package playlists stores video playlists: each account's private "Watch later" list and the lists
// that users create. Public playlists of remote accounts are in the same tables. Like remote
// videos, they have the privacy catalog.RemotePublic.
//
// SQL triggers delete a playlist with its account, remove a deleted video from all playlists, make
// a playlist private when its channel is deleted, and add public playlists to the change log (see
// catalog.News). This package's tables must therefore be registered after the catalog's.
//
// Callers are responsible for authorization.
package playlists
