// Package avatars stores the avatars and banners of local accounts, channels and the instance. They
// are small, so they are kept in the replicated state and every node can serve them.
//
// Each image is rendered in all of its sizes on upload (see internal/media/poster), so serving it
// needs no computation. Triggers delete an image with its owner, and add a changed image, name or
// description to the change log (see catalog.News), with the actor's path as the subject. This
// package's tables must therefore be registered after the catalog's.
//
// Remote actors' images are URLs in the catalog and are not stored here. Callers are responsible
// for authorization.
package avatars
