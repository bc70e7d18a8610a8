package rest

import (
	"shoal/internal/api"
	"shoal/internal/catalog/sharing"
)

// This file says what the operations of this package edit; see api.Resource.

// reportsResource has all reports, because clients read them as one list.
var reportsResource = api.Table("moderation_report", "id state note")

func settingsResource(c *api.Call) []api.Rows {
	return append(api.SiteSettingResource(sharing.SettingName)(c), api.Rows{Table: "settings", Columns: "body"})
}

func liveResource(c *api.Call) []api.Rows {
	return []api.Rows{
		{Table: "live", Columns: "permanent save_replay replay_privacy latency takeover", Where: "video_id", Value: c.Video.ID},
		{Table: "live_event", Columns: "rehearsal absence", Where: "video_id", Value: c.Video.ID},
		{Table: "live_schedule", Columns: "start_at", Where: "video_id", Value: c.Video.ID},
	}
}

func captionsResource(c *api.Call) []api.Rows {
	return []api.Rows{{Table: "caption", Columns: "language updated", Where: "video_id", Value: c.Video.ID}}
}

func channelResource(c *api.Call) []api.Rows {
	return []api.Rows{{Table: "channel", Columns: "display description support", Where: "id", Value: c.Channel.ID}}
}

func userResource(c *api.Call) []api.Rows { return userRows(c.TargetUser.ID) }

func meResource(c *api.Call) []api.Rows {
	return append(userRows(c.User.ID), api.Rows{Table: "notice_unwanted", Columns: "kind", Where: "user", Value: c.User.ID})
}

func userRows(id int64) []api.Rows {
	return []api.Rows{
		{Table: "user", Columns: "email role quota daily_quota password", Where: "id", Value: id},
		{Table: "account", Columns: "display description", Where: "user_id", Value: id},
	}
}

func playlistResource(c *api.Call) []api.Rows {
	return []api.Rows{{Table: "playlist", Columns: "channel name description privacy", Where: "id", Value: callOf(c).playlist.ID}}
}

func playlistVideosResource(c *api.Call) []api.Rows {
	return []api.Rows{{Table: "playlist_video", Columns: "id place start stop", Where: "playlist", Value: callOf(c).playlist.ID}}
}
