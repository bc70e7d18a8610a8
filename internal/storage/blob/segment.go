package blob

import "shoal/internal/live/m3u8"

// ReadSegment returns the bytes of a recorded segment, given its name in the live playlist. found is
// false if the session's recording cannot be opened or lacks the segment.
func (s *Store) ReadSegment(session string, name m3u8.Name) (data []byte, found bool, err error) {
	rec, err := s.Open(session)
	if err != nil {
		return nil, false, err
	}
	segment, found := rec.FindMerged(name)
	if !found {
		return nil, false, nil
	}
	f := rec.OpenMerged(segment)
	defer f.Close()
	data = make([]byte, segment.Size())
	// ReadAt may return io.EOF together with a full read, so only a short read is a failure.
	if n, err := f.ReadAt(data, 0); n < len(data) {
		return nil, true, err
	}
	return data, true, nil
}
