package app

import (
	"shoal/federation/notices"
	"shoal/ingest/pull"
	"shoal/ingest/station"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/rooms"
	"shoal/relay/restream"
)

// crewRevoker returns the Revoker for all the settings in which crew can enter an address.
func (n *database) crewRevoker() rooms.Revoker {
	return rooms.Revoker{
		Catalog:  n.catalog,
		Now:      n.cluster.Now,
		Settings: n.settings,
		Stations: n.stations,
		Suspenders: map[string]rooms.Suspender{
			restream.SettingName:     restream.Suspend,
			pull.Name:                pull.Suspend,
			stations.ScheduleSetting: station.SuspendURLs,
		},
		OnReplaced:  n.ownerNotifier(notices.LinksReplaced),
		OnSuspended: n.ownerNotifier(notices.Suspended),
	}
}
