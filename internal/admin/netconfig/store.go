package netconfig

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"shoal/internal/config"
	"shoal/internal/sys/damage"
)

// fileName is the name of the settings file in the data directory.
const fileName = "network.json"

// settingsFile is the content of fileName.
//
// A change is first stored in the Trial field. The next start reads the change and, before using
// it, rewrites the file to say that the change was undone. Only a confirmation writes the change to
// the Settings field. If that run ends without a confirmation for any reason, including a power
// cut, the node therefore returns to the settings that last worked.
type settingsFile struct {
	Settings settings `json:"settings"`
	Trial    *trial   `json:"trial,omitempty"`
	Undone   *Undone  `json:"undone,omitempty"`
}

// convert applies a conversion to both the confirmed settings and those on trial. The file stores
// only the differences from the protocols that the installer turned on. settings.withInstalled adds
// those protocols after reading, and settings.withoutInstalled removes them before writing.
func (f settingsFile) convert(conversion func(settings, *config.Config) settings, base *config.Config) settingsFile {
	f.Settings = conversion(f.Settings, base)
	if f.Trial != nil {
		f.Trial = &trial{conversion(f.Trial.settings, base), f.Trial.Interrupt}
	}
	return f
}

// trial is a changed set of settings that has not been confirmed yet.
type trial struct {
	settings
	// Interrupt means that the administrator agreed to interrupt live streams.
	Interrupt bool `json:"interrupt,omitempty"`
}

// Undone explains why the last change is not in effect.
type Undone struct {
	Reason string `json:"reason" enum:"failed,unconfirmed"`
	Detail string `json:"detail,omitempty" doc:"Why the node could not start with the change."`
}

// Store chooses the settings with which a node starts. After the start, it belongs to a Service.
type Store struct {
	base  *config.Config
	log   *slog.Logger
	saved settingsFile
	trial *trial // the change that this run is trying, or nil
	// failed holds an error for each saved setting that was skipped in this run, by key.
	failed map[string]string
	// failures is the result of Failures, which a health check reads without the Service's lock.
	failures atomic.Pointer[string]
}

// Open reads a node's settings, and begins the trial of a stored change. The caller must hold the
// data directory's lock. Settings never keep a node from starting, so errors are only logged.
func Open(base *config.Config, log *slog.Logger) *Store {
	s := &Store{base: base, log: log, failed: map[string]string{}}
	var err error
	if s.saved, err = readSettings(base); err != nil {
		log.Error("ignoring the network settings", "error", err)
	}
	if t := s.saved.Trial; t != nil {
		s.trial = t
		// Record the change as undone before trying it. A confirmation overwrites that record.
		if err := s.save(settingsFile{Settings: s.saved.Settings, Undone: &Undone{Reason: "unconfirmed"}}); err != nil {
			s.undoTrial(err)
		}
	}
	return s
}

// ConfirmedConfig returns the base configuration with the node's confirmed settings added. It only
// reads the file, so it may be called while the node is running.
func ConfirmedConfig(base *config.Config) *config.Config {
	f, _ := readSettings(base)
	cfg, _ := f.Settings.applyValid(base)
	return cfg
}

// readSettings returns the stored settings. If the file is missing or unreadable, it returns the
// installation's initial settings. For an unreadable file, it also returns an error.
func readSettings(base *config.Config) (f settingsFile, err error) {
	text, err := os.ReadFile(filepath.Join(base.Data, fileName))
	if err == nil {
		err = json.Unmarshal(text, &f)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	} else if err != nil {
		f, err = settingsFile{}, fmt.Errorf("read %s: %w", fileName, err)
	}
	return f.convert(settings.withInstalled, base), err
}

func (s *Store) save(f settingsFile) error {
	text, err := json.Marshal(f.convert(settings.withoutInstalled, s.base))
	if err == nil {
		err = damage.WriteFile(filepath.Join(s.base.Data, fileName), append(text, '\n'))
	}
	if err != nil {
		return fmt.Errorf("save network settings: %w", err)
	}
	s.saved = f
	return nil
}

// wanted returns the settings of this run, including those that failed.
func (s *Store) wanted() settings {
	if s.trial != nil {
		return s.trial.clone()
	}
	return s.saved.Settings.clone()
}

// Config returns the configuration to start with, which the caller may modify.
func (s *Store) Config() *config.Config {
	active := s.wanted()
	for key := range s.failed {
		delete(active.Ports, key)
	}
	cfg, invalid := active.applyValid(s.base)
	for key, err := range invalid {
		s.skipSetting(key, err)
	}
	return cfg
}

// Recover is called when a start fails. The key names the listener that failed, and is "" if the
// cause was not a listener. If that listener belongs to the confirmed settings, Recover leaves it
// out until the next start. Otherwise it undoes the change on trial, if any. It reports whether
// Config now returns a different configuration to try.
func (s *Store) Recover(key string, cause error) bool {
	port, isConfirmed := s.saved.Settings.Ports[key]
	switch {
	// The listener has its confirmed port, is not skipped already, and is not set by the
	// configuration. So the change on trial is not to blame, and skipping the listener can help.
	case isConfirmed && port == s.wanted().Ports[key] && s.failed[key] == "" && s.base.LockedBy(key) == "":
		s.skipSetting(key, cause)
	case s.trial != nil:
		s.undoTrial(cause)
	default:
		return false
	}
	return true
}

// skipSetting leaves a setting out of this run.
func (s *Store) skipSetting(key string, cause error) {
	s.log.Error("starting without a network setting", "key", key, "error", cause)
	s.failed[key] = cause.Error()
	s.publishFailures()
}

// clearFailure records that a skipped setting works now.
func (s *Store) clearFailure(key string) {
	delete(s.failed, key)
	s.publishFailures()
}

// publishFailures copies the errors in s.failed to s.failures, where Failures reads them.
func (s *Store) publishFailures() {
	s.failures.Store(new(strings.Join(slices.Sorted(maps.Values(s.failed)), "\n")))
}

// undoTrial abandons the change on trial and records the cause for the admin page.
func (s *Store) undoTrial(cause error) {
	s.log.Error("network change undone", "error", cause)
	s.trial = nil
	f := settingsFile{Settings: s.saved.Settings, Undone: &Undone{Reason: "failed", Detail: cause.Error()}}
	if err := s.save(f); err != nil {
		s.log.Warn("failed to record the undone change", "error", err)
		s.saved = f
	}
}

// Failures returns why settings were left out of this run, one per line, or "" if none was. It
// is safe for concurrent use.
func (s *Store) Failures() string {
	if text := s.failures.Load(); text != nil {
		return *text
	}
	return ""
}

// URLOnTrial reports whether the public URL has changed and awaits its confirmation.
func (s *Store) URLOnTrial() bool {
	return s.trial != nil && s.trial.PublicURL != s.saved.Settings.PublicURL
}
