// Creates streams and stations, each with an address that can be typed from a poster.
import { call, ignoreFailure, path } from "../api/call.ts";
import { createLive, deleteVideo, type NewLive } from "../api/videos.ts";
import type { Plan } from "../calendar/plan.ts";
import { reportFailure } from "../failure-notice.ts";
import { addDefaultLink } from "../sharing/default-link.ts";

/** The same values as in the form for a new stream, for streams that are created without that form. */
export const streamDefaults = { saveReplay: true, takeover: 0, rehearsal: true, absenceTimeout: 15 * 60 };

/** Returns the stream's UUID. */
export async function createStream(stream: NewLive, calendar: Plan["calendar"] = null): Promise<string> {
  const { uuid } = await createLive(stream);
  try {
    if (calendar) await call("PUT", path`/api/v1/shoal/lives/${uuid}/calendar`, { json: calendar });
  } catch (failure) {
    // The corrected form would create a second stream.
    await deleteVideo(uuid).catch(reportFailure);
    throw failure;
  }
  // The stream works without the link, and Share can add one.
  await addDefaultLink(uuid, stream.name, stream.privacy).catch(ignoreFailure);
  return uuid;
}

/** Returns the path of the station's page. */
export async function createStation(stream: NewLive): Promise<string> {
  const uuid = await createStream(stream);
  try {
    const { makeStation } = await import("../station/create.ts");
    await makeStation(uuid, stream.name);
  } catch (failure) {
    // An ordinary stream would publish the music.
    await deleteVideo(uuid).catch(reportFailure);
    throw failure;
  }
  return `/station/on-air?station=${uuid}`;
}
