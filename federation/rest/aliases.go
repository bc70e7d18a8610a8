package rest

import (
	"shoal/federation/delivery"
	"shoal/internal/api"
	"shoal/internal/api/appliance"
	"shoal/internal/api/cluster"
	"shoal/internal/catalog/attendance"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/branding"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/trim"
)

// These aliases exist for compatibility with earlier releases. The types have moved to package api
// or to the package that implements their feature.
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
	Cluster         = cluster.Manager
	Deliveries      = delivery.Reporter
	FirstAdmin      = appliance.FirstAdmin
	Inbox           = delivery.Inbox
	JoinToken       = nodes.JoinToken
	Logo            = branding.LogoRoutes
	Servers         = cluster.Assigner
	ShortLinks      = shortlinks.Routes
	Trimming        = trim.Routes
	Updates         = appliance.Updater
)

// BoardPath is [appliance.BoardPath].
const BoardPath = appliance.BoardPath

// ErrClaimed is [auth.ErrClaimed].
var ErrClaimed = auth.ErrClaimed

// ErrClockSynchronized is [appliance.ErrClockSynchronized].
var ErrClockSynchronized = appliance.ErrClockSynchronized

// Invalid returns the error for an invalid field of a request. It calls [api.Invalid].
func Invalid(field, text string) error { return api.Invalid(field, text) }
