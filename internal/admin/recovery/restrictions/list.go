package restrictions

import (
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"hash/crc64"
	"io"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/withdrawals"
)

// Checksum returns a value that changes with the list.
func (t Target) Checksum(ctx context.Context) (uint64, error) {
	hash := crc64.New(crc64.MakeTable(crc64.ECMA))
	err := t.writeLines(ctx, hash, nil, nil) // without previous lists
	return hash.Sum64(), err
}

// Write writes a new list of restrictions. The state keeps no trace of most revocations and
// withdrawals, so Write finds them by comparing the state with the node's previous lists.
func (t Target) Write(ctx context.Context, w io.Writer, previous ...[]byte) error {
	content := withdrawals.Lines{}
	var fingerprints []string
	for _, list := range previous {
		// A damaged list must not prevent its own replacement.
		_ = Read(list, func(r Restriction) {
			if r.Kind == Grant || r.Kind == Revoked {
				fingerprints = append(fingerprints, r.Fingerprint)
			} else {
				content[string(r.Kind)] = append(content[string(r.Kind)], r.line)
			}
		})
	}
	compressor, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
	if err == nil {
		err = t.writeLines(ctx, compressor, content, fingerprints)
	}
	if err != nil {
		return err
	}
	return compressor.Close()
}

func (t Target) writeLines(ctx context.Context, w io.Writer, previousContent withdrawals.Lines, previousGrants []string) error {
	out := json.NewEncoder(w)
	queued := t.HasQueuedChanges != nil && t.HasQueuedChanges()
	return t.Reader.Read(ctx, func(q state.Querier) error {
		key, err := grants.ReadSiteKey(ctx, q)
		if err != nil {
			return err
		}
		unconfirmed, err := catalog.CountUnconfirmed(ctx, q)
		if err != nil {
			return err
		}
		site := Restriction{Kind: Site, Fingerprint: key.Fingerprint(), Queued: queued, Unreviewed: unconfirmed > 0}
		if err := out.Encode(site); err != nil {
			return err
		}
		if err := t.Withdrawals.Write(ctx, w, q, previousContent); err != nil {
			return err
		}
		current, err := t.Grants.Snapshot(ctx, q)
		listed := map[string]bool{}
		add := func(kind Kind, fingerprints []string) {
			for _, f := range fingerprints {
				if !listed[f] {
					listed[f] = true
					err = cmp.Or(err, out.Encode(Restriction{Kind: kind, Fingerprint: f}))
				}
			}
		}
		// add skips what is already listed, so only the previous grants that no longer exist are
		// written as Revoked.
		add(Grant, current)
		add(Revoked, previousGrants)
		return err
	})
}
