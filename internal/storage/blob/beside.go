package blob

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Beside is the folder in which what a recording lacks is put together, whether or not it is there. It outlasts a restart,
// so that what another node has sent is not sent again. ErrName if the session is no UUID.
func (s *Store) Beside(session string) (string, error) {
	if err := check(session); err != nil {
		return "", err
	}
	return filepath.Join(s.recordings, parts+session), nil
}

// Clear removes the folder beside a recording. It is no mistake if there is none.
func (s *Store) Clear(session string) error {
	dir, err := s.Beside(session)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove staged recording data: %w", err)
	}
	return nil
}

// Pending lists the sessions of which there is a folder beside.
func (s *Store) Pending() ([]string, error) { return s.folders(parts) }

// Sessions lists the recordings that are here, but for those that are written now.
func (s *Store) Sessions() ([]string, error) {
	all, err := s.folders("")
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, s.Growing), nil
}

// Writing lists the recordings that are written now.
func (s *Store) Writing() ([]string, error) {
	all, err := s.folders("")
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(session string) bool { return !s.Growing(session) }), nil
}

// Illustrated lists the videos of which there are posters here.
func (s *Store) Illustrated() ([]string, error) { return folders(s.posters, "") }

// folders lists sessions by folders whose names begin with a prefix.
func (s *Store) folders(prefix string) ([]string, error) { return folders(s.recordings, prefix) }

func folders(dir, prefix string) ([]string, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list stored files: %w", err)
	}
	var all []string
	for _, f := range files {
		if uuid, ok := strings.CutPrefix(f.Name(), prefix); ok && f.IsDir() && check(uuid) == nil {
			all = append(all, uuid)
		}
	}
	return all, nil
}

// Growing says whether a recording is written now.
func (s *Store) Growing(session string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.growing[session]
}
