// Package timeline shows everything that a stream has recorded, by the clock, and cuts it again.
//
// A part is a replay: one video with one recording. An edit replaces some parts by others that have
// the same media, which covers splitting, joining, moving a cut and naming a part's talk. See
// docs/design/recordings.md#timeline.
//
// # Terms
//
//   - The program, or timetable, lists a stream's talks and breaks with their planned times.
//   - A press is the crew's start or end of a talk during a broadcast (talks.Mark). It normally cuts
//     the recording.
//   - A refused, or unrecorded, talk is one that is marked Do not record, or for which that is in
//     doubt. If nobody pressed for it, a part may contain it all the same, and must not be
//     published.
//   - The shift is how much later than planned the talks took place.
//   - The proposal is the edit that the program suggests where presses are missing.
//   - In an edit, the old parts are the sources and the new ones the targets (see trim.Recut). A
//     target consists of pieces of sources.
//   - A former part is a source as it was before its edit. A target that is like one gets its video
//     and texts back, which undoes that edit.
//
// # Routes
//
// The routes are under /api/v1/shoal. {id} is a stream, also a one-time stream that has become its
// replay, or any of its parts. The caller must be allowed to manage the stream.
//
//	GET  /lives/{id}/timeline        getTimeline       Query    -> Timeline
//	GET  /lives/{id}/timeline/edit   getTimelineEdit            -> Progress, which is cheap to poll
//	POST /lives/{id}/timeline/edit   editTimeline      Edit     -> Preview, with status 202
//	POST /lives/{id}/timeline/check  previewTimeline   Edit     -> Preview, and changes nothing
//
// Both POST routes can fail with these codes:
//
//	409 timeline_changed   Edit.Version is out of date
//	409 timeline_busy      another edit of this stream is running
//	409 timeline_locked    the edit changes a part that has Part.Locked, or joins across a reset
//	409 cut_codecs         the edit joins media of different codecs or audio settings
//	409 cut_unrecorded     WantedPart.KeepPrivacy for media that may be of an unrecorded talk
//	503 cut_unavailable    no running node has all of the media
//	507 timeline_no_space  editTimeline only, if Preview.Fits is false
//
// An edit publishes nothing. A client publishes the parts that have Part.Publishable with
// PUT /api/v1/videos/{id}.
package timeline
