// Package avatars stores the avatars and banners of local accounts, channels and the instance. They
// are small, so they are kept in the replicated state and every node can serve them.
//
// Each image is rendered in all of its sizes on upload (see internal/media/poster), so serving it
// needs no computation. SQL triggers delete an image with its owner. They also add an entry to the
// change log (see catalog.News) when an actor's image, name or description changes. The entry's key
// is the actor's path. This package's tables must therefore be registered after the catalog's.
//
// Remote actors' images are URLs in the catalog and are not stored here. Callers are responsible
// for authorization.
package avatars
