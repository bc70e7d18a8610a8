// Package intake imports the videos of followed actors. It fetches and validates them, stores them
// in the catalog, and applies updates and deletions.
//
// Run starts these goroutines and waits for them: one that commits changes at most every 2 s, two
// that crawl newly followed actors, one that crawls all followed actors daily, and one that
// refreshes stale videos when they are viewed.
//
// A host's statements about objects on other hosts are never trusted. A video is stored only if it
// is followed or a user has looked it up. Media is never fetched.
package intake
