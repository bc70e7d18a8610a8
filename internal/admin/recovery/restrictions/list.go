package restrictions

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"hash/crc64"
	"io"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
)

// MaxListSize limits a list in bytes. It is enough for 500,000 videos.
const MaxListSize = 64 << 20

// Read calls visit for each entry of a list, which is gzipped and has one entry per line as JSON.
func Read(list []byte, visit func(Restriction)) error {
	text, err := gzip.NewReader(bytes.NewReader(list))
	if err != nil {
		return err
	}
	decoder := json.NewDecoder(io.LimitReader(text, MaxListSize))
	for {
		var r Restriction
		err := decoder.Decode(&r)
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		visit(r)
	}
}

// Checksum returns a value that changes with a catalog's restrictions and grants.
func Checksum(ctx context.Context, r *grants.Registry) (uint64, error) {
	hash := crc64.New(crc64.MakeTable(crc64.ECMA))
	encoder := json.NewEncoder(hash)
	err := Each(ctx, r, func(current Restriction) error { return encoder.Encode(current) })
	return hash.Sum64(), err
}

// Write writes a catalog's list and returns its Checksum. The catalog keeps no trace of revoked grants,
// or of deleted videos and playlists that were never public, so Write finds them in the node's
// previous lists.
func Write(ctx context.Context, w io.Writer, r *grants.Registry, previous ...[]byte) (checksum uint64, err error) {
	compressor, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
	if err != nil {
		return 0, err
	}
	listed := map[string]bool{}
	hash := crc64.New(crc64.MakeTable(crc64.ECMA))
	hashed := json.NewEncoder(io.MultiWriter(hash, compressor))
	err = Each(ctx, r, func(current Restriction) error {
		listed[current.id()] = true
		return hashed.Encode(current)
	})
	if err != nil {
		return 0, err
	}
	var missing []Restriction
	for _, list := range previous {
		// A damaged list must not prevent its own replacement.
		_ = Read(list, func(old Restriction) {
			if !listed[old.id()] {
				listed[old.id()] = true
				missing = append(missing, old)
			}
		})
	}
	published, err := existingUUIDs(ctx, r.Reader, missing)
	if err != nil {
		return 0, err
	}
	encoder := json.NewEncoder(compressor)
	for _, old := range missing {
		switch {
		case old.Kind == Grant || old.Kind == Revoked:
			err = encoder.Encode(Restriction{Kind: Revoked, Fingerprint: old.Fingerprint})
		case old.UUID != "" && !published[old.UUID]:
			err = encoder.Encode(Restriction{Kind: old.Kind, UUID: old.UUID, Privacy: catalog.Private})
		}
		if err != nil {
			return 0, err
		}
	}
	return hash.Sum64(), compressor.Close()
}

// existingUUIDs returns the entries' videos and playlists that are in the catalog.
func existingUUIDs(ctx context.Context, r state.Reader, entries []Restriction) (map[string]bool, error) {
	var uuids []string
	for _, e := range entries {
		uuids = append(uuids, e.UUID)
	}
	array, err := json.Marshal(uuids)
	if err != nil {
		return nil, err
	}
	existing := map[string]bool{}
	add := func(row state.Row) error {
		uuid, err := state.ScanColumn[string](row)
		existing[uuid] = true
		return err
	}
	const condition = ` WHERE uuid IN (SELECT value FROM json_each(?))`
	return existing, r.Read(ctx, func(q state.Querier) error {
		return errors.Join(
			eachRow(ctx, q, "video", `SELECT uuid FROM video`+condition, add, string(array)),
			eachRow(ctx, q, "playlist", `SELECT uuid FROM playlist`+condition, add, string(array)),
		)
	})
}
