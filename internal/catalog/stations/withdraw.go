package stations

import "shoal/internal/catalog/streamconfig"

// These declare which values of a station's settings are narrower.
var (
	StationDeclaration   = streamconfig.Declare[Settings](StationSetting)
	ScheduleDeclaration  = streamconfig.Declare[Schedule](ScheduleSetting)
	PresenterDeclaration = streamconfig.Declare[Presenter](PresenterPrefix)
	ArchiveDeclaration   = streamconfig.Declare[Archive](ArchiveSetting)
)
