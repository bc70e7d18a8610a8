// Package backup writes and restores backups. A backup is one stream that holds the replicated
// state, the secret for the cluster's certificate authority, video thumbnails, the node's own
// settings, the list of recordings, and the files of all, some or none of them.
//
// Restoring creates a single-node cluster with a new node ID, a new certificate and the next
// generation, so that surviving nodes of the old cluster are rejected. A restore never replaces
// files that are in use, and rejects a corrupt or truncated backup before any file is in place.
//
// A backup gives full access to the instance and its private data. It must be protected like a
// password.
//
// # Format
//
// A backup starts with the eight bytes "SHOALBAK", followed by records. Integers are big-endian.
//
//	kind (1 byte) | length (4) | CRC32C of the other three fields (4) | content
//
//	H  the Header as JSON; the first record
//	S  start of a section: its type and name as JSON
//	D  section data, at most 1 MiB
//	Z  end of a section: its length as JSON
//	E  the SHA-256 of everything before this record; the last record
//
// The sections are, in order: the state, the secret, the thumbnails, the thumbnail summary, the
// list of recordings and the recordings' files.
package backup
