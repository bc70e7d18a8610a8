package rest

import (
	"shoal/internal/api"
	"shoal/internal/api/appliance"
	"shoal/internal/catalog/attendance"
	"shoal/internal/catalog/branding"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/storage/trim"
)

// Aliases of types that are declared in package api or with their feature.
type (
	AdminCall[In, Out any]           = api.AdminCall[In, Out]
	AnySetting                       = api.Routes
	None                             = api.None
	Setting[In, Stored, Out any]     = api.Setting[In, Stored, Out]
	SettingRequest                   = api.SettingRequest
	SiteSetting[In, Stored, Out any] = api.SiteSetting[In, Stored, Out]

	AudienceHistory = attendance.Routes
	Board           = appliance.BoardReporter
	BoardControl    = appliance.BoardControl
	Logo            = branding.LogoRoutes
	ShortLinks      = shortlinks.Routes
	Trimming        = trim.Routes
	Updates         = appliance.Updater
)

// BoardPath is [appliance.BoardPath].
const BoardPath = appliance.BoardPath

// ErrClockSynchronized is [appliance.ErrClockSynchronized].
var ErrClockSynchronized = appliance.ErrClockSynchronized

// Invalid calls [api.Invalid].
func Invalid(field, text string) error { return api.Invalid(field, text) }
