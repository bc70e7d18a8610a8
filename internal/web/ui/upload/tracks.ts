import { call, ignoreFailure, query } from "../api/call.ts";
import { happened, type Notification } from "../api/notifications.ts";

/** Reports whether a processed upload lacks a track of its file. The bell reports that too, so errors are ignored. */
export async function lostTrack(uuid: string): Promise<boolean> {
  const url = `/api/v1/users/me/notifications${query({ typeOneOf: happened.trackLeftOut, count: 100 })}`;
  const reply = await call<{ data: Notification[] }>("GET", url).catch(ignoreFailure);
  return reply?.data.some(({ video }) => video?.uuid === uuid) ?? false;
}
