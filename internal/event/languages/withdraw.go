package languages

import (
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/sys/narrow"
)

// Declaration declares which values of the setting are narrower.
var Declaration = &streamconfig.Declaration{
	Name:   SettingName,
	Rules:  narrow.RulesOf[setting](),
	NewKey: func(media.LiveID) string { return newKey() },
}

// OpenBroadcastDeclaration declares that the records of open broadcasts publish nothing.
var OpenBroadcastDeclaration = streamconfig.Declare[openBroadcast](openPrefix)
