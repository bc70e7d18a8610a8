package rest

import "shoal/internal/api"

// Aliases of types that are declared in package api or with their feature.
type (
	AdminCall[In, Out any]           = api.AdminCall[In, Out]
	AnySetting                       = api.Routes
	None                             = api.None
	Setting[In, Stored, Out any]     = api.Setting[In, Stored, Out]
	SettingRequest                   = api.SettingRequest
	SiteSetting[In, Stored, Out any] = api.SiteSetting[In, Stored, Out]
)

// Invalid calls [api.Invalid].
func Invalid(field, text string) error { return api.Invalid(field, text) }
