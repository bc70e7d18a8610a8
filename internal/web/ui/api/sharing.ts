// Short links, trimming and audience history. Only a video's owner may call these.
import { call, path } from "./call.ts";
import { basedOn, getRevised, type Revised } from "./revision.ts";

export interface ShortLink {
  name: string;
  path: string;
  /** False while the video's privacy disables the link. */
  active: boolean;
}

/** Times are milliseconds into the original. */
export interface Trim {
  start: number;
  end: number;
  duration: number;
  starts: number[];
  ends: number[];
  hasVideo: boolean;
  uploadedThumbnail: boolean;
  /** A wider selection may undo the review that has published the video. */
  reviewed?: boolean;
}

export interface Audience {
  start: string | null;
  /** In seconds. */
  interval: number;
  viewers: number[];
  peak: number;
  peakAt: string | null;
}

const video = (uuid: string) => path`/api/v1/shoal/videos/${uuid}`;

/** Newest first. */
export async function getLinks(uuid: string): Promise<ShortLink[]> {
  return (await call<{ links: ShortLink[] }>("GET", `${video(uuid)}/links`)).links;
}

/** An empty name asks for a random one. */
export function addLink(uuid: string, name: string, anyPrivacy: boolean): Promise<unknown> {
  return call("POST", `${video(uuid)}/links`, { json: { name, anyPrivacy } });
}

export function removeLink(uuid: string, name: string): Promise<void> {
  return call("DELETE", video(uuid) + path`/links/${name}`);
}

export function getTrim(uuid: string): Promise<Trim> {
  return call("GET", `${video(uuid)}/trim`, { patience: 30_000 });
}

export function getRevisedTrim(uuid: string): Promise<Revised<Trim>> {
  return getRevised(`${video(uuid)}/trim`, 30_000);
}

/** @param revision is that of the recording in which the times were chosen */
export function putTrim(
  uuid: string,
  change: { start: number; end: number; keepThumbnail?: boolean },
  revision: string,
): Promise<Trim> {
  return call("PUT", `${video(uuid)}/trim`, { json: change, headers: basedOn(revision), patience: 30_000 });
}

export const originalUrl = (uuid: string): string => `${video(uuid)}/trim/original.mp4`;

export function getAudience(uuid: string): Promise<Audience> {
  return call("GET", `${video(uuid)}/audience`);
}
