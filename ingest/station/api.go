package station

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog/stations"
	"shoal/internal/sys/spreadsheet"
)

// Operations implements api.Routes.
func (s *Service) Operations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{
			ID:      id,
			Method:  method,
			Path:    "/lives/{id}/" + path,
			Summary: summary,
			Subject: api.LiveSubject,
			Access:  api.Owner,
		}
	}
	program := op("getProgram", "GET", "program", "List what a stream has scheduled for the next seven days.")
	program.Access = api.Anyone
	export := op("exportPlayLog", "GET", "plays.csv", "Export a station's play log as CSV, oldest first.")
	export.Query, export.Reply, export.ReplyType = api.TypeOf[exportQuery](), api.TypeOf[api.Raw](), spreadsheet.ContentType
	export.Status, export.Run = http.StatusOK, s.exportPlays
	exportHours := op("exportListenerHours", "GET", "listener-hours.csv", "Export a station's listener hours by month as CSV.")
	exportHours.Reply, exportHours.ReplyType = api.TypeOf[api.Raw](), spreadsheet.ContentType
	exportHours.Status, exportHours.Run = http.StatusOK, s.exportListenerHours
	withdrawMusic := op("publishOnlyShows", "POST", "music-replays/withdraw",
		"Publish only a station's shows, and make its other replays private. Repeat until none is left.")
	// Offer the operation only once every node has been upgraded.
	withdrawMusic.Since = state.CommandSet040 // an older node would publish the music
	return slices.Concat(
		[]api.Operation{
			api.Handle(op("getOnAir", "GET", "on-air", "Get what is on the air on a stream."), s.getOnAir),
			api.Handle(
				op("startPlayout", "POST", "on-air", "Start a broadcast with the schedule or the fallback, without an encoder."),
				s.startPlayout,
			),
			api.Handle(op("skipTrack", "POST", "on-air/skip", "Skip the rest of the playing track."), s.skipTrack),
			api.Handle(op("queueTrack", "POST", "on-air/queue", "Play a track next, after those that are queued already."), s.queueTrack),
			api.Handle(op("unqueueTrack", "DELETE", "on-air/queue/{video}", "Remove a track from the queue."), s.unqueueTrack),
			api.Handle(
				op("disconnectSource", "POST", "on-air/disconnect",
					"Disconnect the presenter or encoder, and refuse its automatic reconnection."),
				s.disconnectSource,
			),
			api.Handle(
				op("clearRefusals", "DELETE", "on-air/refused", "Forget who was refused, and let them connect again."),
				s.clearRefusals,
			),
			api.Handle(op("listPresenters", "GET", "presenters", "List a stream's presenters and their passwords."), s.listPresenters),
			api.Handle(op("addPresenter", "POST", "presenters", "Add a presenter, with a new source password."), s.addPresenter),
			api.Handle(
				op("deletePresenter", "DELETE", "presenters/{presenter}", "Revoke a presenter's password, and disconnect them."),
				s.deletePresenter,
			),
			api.Handle(op("listPlays", "GET", "plays", "List the last entries of a station's play log, newest first."), s.listPlays),
			api.Handle(program, s.getProgram),
			export,
			api.Handle(op("getListenerHours", "GET", "listener-hours", "List a station's listener hours by month."), s.getListenerHours),
			api.Handle(op("getListeners", "GET", "listeners", "Get a month's listener hours by day, hour and show."), s.getListeners),
			exportHours,
			api.Handle(api.Operation{
				ID: "getPresenterStatus", Method: "POST", Path: "/presenter", SkipAuth: true,
				Summary: "Get the station that a presenter's password belongs to, and who is on its air.",
			}, s.getPresenterStatus),
			api.Handle(
				op("countMusicReplays", "GET", "music-replays", "Summarize a station's replays of the time between shows."),
				s.countMusicReplays,
			),
			api.HandleChecked(withdrawMusic, checkConfigure, s.publishOnlyShows),
		},
		s.keepingMusicPrivate(api.Setting[stations.Settings, stations.Settings, stations.Settings]{
			Name: stations.StationSetting, Summary: "name and format as a radio station", Grant: api.NoGrant, Save: s.saveStation,
		}.Operations()),
		s.startingPlayout(api.Setting[scheduleForm, stations.Schedule, scheduleForm]{
			Name: stations.ScheduleSetting, Summary: "weekly schedule", Grant: ScheduleGrants.Name, Save: s.saveSchedule,
			Show: func(v stations.Schedule) scheduleForm {
				return scheduleForm{
					TimeZone:       v.TimeZone,
					Slots:          api.EmptyIfNil(v.Slots),
					IncludePrivate: v.Consent != nil,
					Jingles:        v.Jingles,
					SuspendedURLs:  suspendedURLs(&v),
				}
			},
		}.Operations()),
	)
}

func (s *Service) saveStation(
	ctx context.Context,
	r api.SettingRequest,
	in stations.Settings,
	old *stations.Settings,
) (stations.Settings, error) {
	if err := s.checkNoCalendar(ctx, r.Video.UUID); err != nil {
		return stations.Settings{}, err
	}
	name, err := s.opts.Store.CheckName(ctx, r.Video.LiveID(), in.Name)
	if errors.Is(err, stations.ErrName) || errors.Is(err, stations.ErrNameTaken) {
		err = api.Invalid("name", err.Error())
	}
	// If the request does not say what to publish, keep the saved choice. A new station publishes
	// only shows.
	publish := stations.PublishShows
	if old != nil {
		publish = old.Publish
	}
	settings := stations.Settings{Name: name, Codec: cmp.Or(in.Codec, "mp3"), Publish: cmp.Or(in.Publish, publish)}
	if err == nil && settings.ShowsOnly() {
		err = s.checkUpgraded() // an older node would publish the music
	}
	return settings, err
}

func (s *Service) checkNoCalendar(ctx context.Context, uuid string) error {
	if s.opts.HasCalendar == nil {
		return nil
	}
	scheduled, err := s.opts.HasCalendar(ctx, uuid)
	if scheduled {
		return api.Errorf(http.StatusConflict,
			"A stream that starts and ends automatically cannot be a radio station. Remove its times first.")
	}
	return err
}

// checkUpgraded returns state.ErrNotYet while the cluster has a node of an earlier release.
func (s *Service) checkUpgraded() error {
	if s.opts.Upgraded != nil && !s.opts.Upgraded() {
		return state.ErrNotYet
	}
	return nil
}
