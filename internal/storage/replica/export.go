package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"shoal/internal/storage/recording"
)

// Export is a finished recording that a backup must fetch from another holder (a node or the S3
// bucket), because it is missing or incomplete on this node.
type Export struct {
	Session string
	Files   []File

	manager *Manager
	holder  string
}

// File is a file of a recording.
type File struct {
	Name  string // path in the form SESSION/FILE
	Bytes int64
}

// OfflineError reports recordings whose complete replicas are all unreachable.
type OfflineError struct {
	Recordings int
	Nodes      []string // the unreachable holders: node IDs, or ArchiveNodeID for the bucket
}

func (e *OfflineError) Error() string {
	return fmt.Sprintf("cannot fetch %d of the recordings: no response from %s", e.Recordings, strings.Join(e.Nodes, ", "))
}

// Exports finds a source for each finished recording that this node cannot supply in full. A
// selection that is not nil limits that to its sessions. If any recording has no reachable source,
// Exports returns the others with an *OfflineError. Recordings that exist nowhere are logged.
func (m *Manager) Exports(ctx context.Context, selected map[string]bool) ([]Export, error) {
	members, err := m.members(ctx)
	if err != nil {
		return nil, err
	}
	var all []Export
	var offline OfflineError
	for after := ""; ; {
		page, err := m.catalog.Recordings(ctx, after, batchSize)
		if err != nil {
			return nil, fmt.Errorf("list recordings: %w", err)
		}
		if len(page) == 0 {
			break
		}
		after = page[len(page)-1].Session
		for _, r := range page {
			if selected != nil && !selected[r.Session] {
				continue
			}
			e, unreachable := m.export(ctx, r.Session, r.Duration, members)
			if e != nil {
				all = append(all, *e)
			} else if len(unreachable) > 0 {
				offline.Recordings++
				offline.Nodes = append(offline.Nodes, unreachable...)
			}
		}
	}
	if offline.Recordings > 0 {
		slices.Sort(offline.Nodes)
		offline.Nodes = slices.Compact(offline.Nodes)
		return all, &offline
	}
	return all, ctx.Err()
}

// export picks the longest replica of a recording, and stops looking once one has wantDuration. best
// is nil if that is the local replica. If no reachable replica has wantDuration, export instead
// returns the unreachable holders, which may have more of the recording.
func (m *Manager) export(
	ctx context.Context,
	session string,
	wantDuration time.Duration,
	members []Node,
) (best *Export, unreachable []string) {
	var longest recording.Summary
	if rec, err := m.store.Open(session); err == nil {
		longest = rec.Summary()
	}
	complete := func() bool { return longest.Duration > 0 && reaches(longest, wantDuration) }
	for _, holder := range m.possibleHolders(session, members) {
		if complete() {
			break
		}
		src, runs, err := m.openHolder(ctx, holder, session)
		if err != nil {
			if !errors.Is(err, errNotFound) && !errors.Is(err, fs.ErrNotExist) {
				unreachable = append(unreachable, holder)
			}
			continue
		}
		src.close()
		if s := recording.SummaryOf(runs); s.Duration > longest.Duration || reaches(s, wantDuration) {
			longest, best = s, &Export{Session: session, Files: filesOf(session, runs), manager: m, holder: holder}
		}
	}
	switch {
	case complete():
		return best, nil
	case len(unreachable) > 0:
		return nil, unreachable
	}
	m.log.Warn("backup lacks all or part of a recording, because no complete replica exists", "session", session)
	return best, nil
}

// possibleHolders lists the other holders that may have a recording, with the bucket last. These
// are normally the registered holders. Until a complete replica is registered, any media node may
// have a replica.
func (m *Manager) possibleHolders(session string, members []Node) (ids []string) {
	replicas := m.cachedReplicas(session)
	anyComplete := slices.ContainsFunc(replicas, func(replica Replica) bool { return replica.Complete })
	holds := func(id string) bool {
		return slices.ContainsFunc(replicas, func(replica Replica) bool { return replica.Node == id })
	}
	for _, member := range members {
		if member.ID != m.self && (holds(member.ID) || member.Media && !anyComplete) {
			ids = append(ids, member.ID)
		}
	}
	if holds(ArchiveNodeID) {
		ids = append(ids, ArchiveNodeID)
	}
	return ids
}

// openHolder connects to a holder and lists its runs of a recording. The caller must close the
// source.
func (m *Manager) openHolder(ctx context.Context, holder, session string) (source, []recording.Listing, error) {
	if holder != ArchiveNodeID && !m.network.Alive(holder) {
		return nil, nil, errors.New("node is offline")
	}
	src, err := m.openHolderSource(ctx, holder)
	if err != nil {
		return nil, nil, err
	}
	runs, err := src.listings(session, nil)
	if err != nil {
		src.close()
		return nil, nil, err
	}
	return src, runs, nil
}

// filesOf returns the names and sizes of the runs' media and index files.
func filesOf(session string, runs []recording.Listing) (files []File) {
	for i := range runs {
		index, _ := runs[i].Append(nil) // Fetch reports the error
		name := session + "/" + runs[i].Run.Name
		files = append(files, File{name + ".mp4", runs[i].Bytes()}, File{name + ".idx", int64(len(index))})
	}
	return files
}

// Fetch calls the add function for each file of the recording, passing the file's name and a
// function that writes its contents. If the recording has been deleted meanwhile, Fetch adds no
// files and returns nil.
func (e *Export) Fetch(ctx context.Context, add func(name string, write func(io.Writer) error) error) error {
	src, runs, err := e.manager.openHolder(ctx, e.holder, e.Session)
	if err != nil {
		if deleted, _ := e.manager.isDeleted(ctx, e.Session); deleted {
			return nil
		}
		return fmt.Errorf("fetch recording %s: %w", e.Session, err)
	}
	defer src.close()
	for i := range runs {
		run, name := &runs[i], e.Session+"/"+runs[i].Run.Name
		writeMedia := func(w io.Writer) error { return copyRunMedia(w, src, e.Session, run) }
		if err := add(name+".mp4", writeMedia); err != nil {
			return err
		}
		index, err := run.Append(nil) // encodes the index file
		if err != nil {
			return err
		}
		writeIndex := func(w io.Writer) error {
			_, err := w.Write(index)
			return err
		}
		if err := add(name+".idx", writeIndex); err != nil {
			return err
		}
	}
	return nil
}

// copyRunMedia writes a run's media file to w, in requests of at most maxRead bytes.
func copyRunMedia(w io.Writer, src source, session string, run *recording.Listing) error {
	write := func(b []byte) error {
		_, err := w.Write(b)
		return err
	}
	for at := int64(0); at < run.Bytes(); at += maxRead {
		if err := src.media(session, run.Run.Name, at, min(run.Bytes()-at, maxRead), write); err != nil {
			return err
		}
	}
	return nil
}
