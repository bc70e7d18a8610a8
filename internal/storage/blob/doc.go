// Package blob manages the recordings and thumbnails ("posters") in the data directory: their
// paths, their sizes, the free space and their deletion.
//
//	recordings/<session>/    see internal/storage/recording
//	posters/<video>/<version>-thumbnail.jpg and -preview.jpg
//
// A session is one recorded broadcast or upload, named by its UUID. Paths are built only from
// validated UUIDs and numbers. The package does not parse recordings or know which video they
// belong to, and deletes a recording only when asked.
package blob
