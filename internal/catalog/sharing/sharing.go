// Package sharing stores the peer-to-peer sharing mode Auto, in which viewers are asked to share
// only once the site's uplink ("the line") is filling up.
//
// catalog.Settings.Sharing holds the other modes. Auto is stored as a separate setting, which applies
// only while that field is off. Nodes of 0.5.0 and other instances' players read only the field. They
// cannot ask a viewer, and must therefore see sharing as off.
package sharing

import (
	"context"

	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
)

// Auto is the mode in which outside viewers are asked to share once the line is filling. It is never
// stored in catalog.Settings.
const Auto catalog.Sharing = "auto"

// SettingName is the name of the site setting.
const SettingName = "sharing"

type setting struct {
	WhenFilling bool `json:"whenFilling" narrow:"prefer=false"`
}

// Declaration declares which values of the setting are narrower.
var Declaration = siteconfig.Declare[setting](SettingName)

// Store reads and changes the sharing mode. It is safe for concurrent use.
type Store struct {
	catalog *catalog.Catalog
	config  *siteconfig.Store
	stored  func(context.Context) (*setting, error)
}

// New returns a Store. If config is nil, the mode is never Auto.
func New(c *catalog.Catalog, config *siteconfig.Store) *Store {
	return &Store{catalog: c, config: config, stored: siteconfig.Cached[setting](config, SettingName)}
}

// Mode returns the sharing mode, or catalog.SharingOff if it cannot be read.
func (s *Store) Mode(ctx context.Context) catalog.Sharing {
	settings, err := s.catalog.Settings(ctx)
	switch {
	case err != nil:
		return catalog.SharingOff
	case settings.Sharing == catalog.SharingOff && s.whenFilling(ctx):
		return Auto
	}
	return settings.Sharing
}

func (s *Store) whenFilling(ctx context.Context) bool {
	if s.config == nil {
		return false
	}
	stored, _ := s.stored(ctx) // nil after an error
	return stored != nil && stored.WhenFilling
}

// UpdateSettings is like Catalog.UpdateSettings, but also accepts Auto.
func (s *Store) UpdateSettings(ctx context.Context, settings catalog.Settings) error {
	isAuto := settings.Sharing == Auto && s.config != nil
	if isAuto {
		settings.Sharing = catalog.SharingOff
	}
	err := s.catalog.UpdateSettings(ctx, settings)
	if err != nil {
		return err
	}
	// Write the separate setting for Auto only if it changes.
	if isAuto == s.whenFilling(ctx) {
		return nil
	}
	return s.config.Set(ctx, SettingName, setting{WhenFilling: isAuto})
}

// SetDefault chooses Auto for a site that has not been used yet.
func (s *Store) SetDefault(ctx context.Context) error {
	stored, err := s.stored(ctx)
	if err != nil {
		return err
	}
	if stored != nil {
		return nil
	}
	settings, err := s.catalog.Settings(ctx)
	if err != nil {
		return err
	}
	if settings != catalog.DefaultSettings() {
		return nil
	}
	isNew, err := s.catalog.IsPristine(ctx)
	if err != nil {
		return err
	}
	if !isNew {
		return nil
	}
	return s.config.Set(ctx, SettingName, setting{WhenFilling: true})
}
