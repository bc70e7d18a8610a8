package obs

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
)

// LogConfig sets the log level and format.
type LogConfig struct {
	Level  string `yaml:"level"`  // minimum level: debug, info, warn or error
	Format string `yaml:"format"` // text or json
}

// DefaultLogConfig returns text logging at info level.
func DefaultLogConfig() LogConfig { return LogConfig{Level: "info", Format: "text"} }

// Validate reports all invalid fields at once.
func (c LogConfig) Validate() error {
	_, levelErr := parseLevel(c.Level)
	return errors.Join(levelErr, checkFormat(c.Format))
}

// NewLogger returns a logger that writes to w. It fails if c is invalid.
func NewLogger(w io.Writer, c LogConfig) (*slog.Logger, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("create logger: %w", err)
	}
	level, _ := parseLevel(c.Level)
	opts := &slog.HandlerOptions{Level: level}
	if c.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, opts)), nil
	}
	return slog.New(slog.NewTextHandler(w, opts)), nil
}

// parseLevel accepts only the four level names. slog's parser also accepts forms such as "INFO+2".
func parseLevel(s string) (slog.Level, error) {
	switch strings.ToLower(s) {
	case "debug":
		return slog.LevelDebug, nil
	case "info":
		return slog.LevelInfo, nil
	case "warn":
		return slog.LevelWarn, nil
	case "error":
		return slog.LevelError, nil
	}
	return 0, fmt.Errorf("level is %q: must be debug, info, warn or error", s)
}

func checkFormat(s string) error {
	if s != "text" && s != "json" {
		return fmt.Errorf("format is %q: must be text or json", s)
	}
	return nil
}
