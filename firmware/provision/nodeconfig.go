package provision

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"shoal/internal/sys/atomicfile"
)

// stagedConfig is where a new configuration is written for "shoal config check". It has the same
// base name as the file on the card, because that name appears in the error messages.
const stagedConfig = runDir + "/shoal.yaml"

// configSecret matches a setting that may hold a secret, unless it is commented out.
var configSecret = regexp.MustCompile(`(?im)^[^#\n]*(key|secret|pass|token|invitation)`)

// importNodeConfig moves a shoal.yaml from the SD card's boot partition ("the card") to the data
// partition, if "shoal config check" accepts it. A rejected file stays on the card for the user to
// correct, unless it may contain secrets, in which case it is erased.
func (s *System) importNodeConfig(ctx context.Context) error {
	names, _ := s.cardFiles(configFileName) // applySetupFile reports an unreadable card
	if len(names) == 0 {
		return nil
	}
	if len(names) > 1 {
		return fmt.Errorf("the card has several configuration files (%s), so none was applied; keep only one", strings.Join(names, ", "))
	}
	name := names[0]
	doc, err := s.readCardFile(name)
	if err != nil {
		return err
	}
	var lines []string
	// Undo an editor's typographic quotes, which YAML would take as part of a value.
	for _, line := range doc.lines() {
		lines = append(lines, strings.NewReplacer("“", `"`, "”", `"`).Replace(charsToString(line)))
	}
	content := strings.Join(lines, "\n")
	// Skip a blank file, which is left if the power fails between overwriting and removing the
	// file.
	if strings.TrimSpace(content) != "" {
		if err := s.replaceNodeConfig(ctx, []byte(content)); err != nil {
			err = fmt.Errorf("%s was not applied: %w", name, err)
			if configSecret.MatchString(content) {
				return errors.Join(err, s.discardCardFile(name))
			}
			return err
		}
		s.logToCard("Installed %s as the configuration and removed it from the card.", name)
	}
	// The file may hold stream keys and S3 credentials.
	if err := s.eraseCardFile(name); err != nil {
		return fmt.Errorf("%s was applied, but is still on the card: %w", name, err)
	}
	return nil
}

// replaceNodeConfig checks a new configuration and installs it. Unless the new configuration sets
// the web port and the protocols itself, keepListeners adds the board's existing ones to it.
func (s *System) replaceNodeConfig(ctx context.Context, content []byte) error {
	// Check the file before keepListeners rewrites it, so that the line numbers in an error are those
	// of the user's own file.
	if err := s.checkNodeConfig(ctx, content); err != nil {
		return err
	}
	// image is the default configuration that ships with the system image. It also serves as the
	// current configuration if the installed file cannot be read.
	image, err := os.ReadFile(s.path(defaultConfigFile))
	if err != nil {
		return err
	}
	current, err := os.ReadFile(s.path(configFile))
	if err != nil {
		current = image
	}
	content, err = keepListeners(content, current, image)
	if err != nil {
		return err
	}
	if err := s.checkNodeConfig(ctx, content); err != nil {
		return fmt.Errorf("with the board's port and protocols added: %w", err)
	}
	return s.installNodeConfig(ctx, content)
}

func (s *System) checkNodeConfig(ctx context.Context, content []byte) error {
	if _, err := s.writeFile(stagedConfig, content, 0o600); err != nil {
		return err
	}
	defer os.Remove(s.path(stagedConfig))
	_, err := s.runWithTimeout(ctx, "shoal", "config", "check", "--config", s.path(stagedConfig))
	return err
}

// installNodeConfig replaces the node's configuration file.
func (s *System) installNodeConfig(ctx context.Context, content []byte) error {
	// The group is set before the rename, so that the node can read the file after any power cut.
	const tempPath = configFile + ".new"
	if _, err := s.writeFile(tempPath, content, 0o640); err != nil {
		return err
	}
	if _, err := s.runWithTimeout(ctx, "chgrp", "shoal", s.path(tempPath)); err != nil {
		return err
	}
	if err := os.Rename(s.path(tempPath), s.path(configFile)); err != nil {
		return err
	}
	return atomicfile.Sync(s.path(configDir))
}
