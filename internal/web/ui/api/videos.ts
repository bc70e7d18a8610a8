// Videos, channels and accounts in PeerTube's shapes.
import { call, path, query } from "./call.ts";
import { pathOf, type Picture } from "./faces.ts";
import type { Actor, Live, Privacy, State } from "./lives.ts";

export interface Labelled<T = number> {
  id: T;
  label: string;
}

export interface Video {
  liveSchedules?: { startAt: string }[];
  id: number;
  uuid: string;
  name: string;
  isLive: boolean;
  /** 1 published, 2 in the making, 4 waiting for its live, 5 its live has ended, 7 nothing came of its file. */
  state?: Labelled;
  privacy: Labelled<Privacy>;
  description?: string | null;
  /** Seconds. */
  duration: number;
  views: number;
  viewers?: number;
  previewPath?: string | null;
  thumbnailPath?: string | null;
  publishedAt: string | null;
  createdAt: string;
  channel: Actor & { id: number; host?: string; avatars?: Picture[] };
  account: Actor & { host?: string };
  language?: Labelled<string | null>;
  /** false for a video of another instance. */
  isLocal?: boolean;
  /** No reachable node or bucket has the media. */
  mediaMissing?: boolean;
  /** Only for those who manage the video. */
  mayContainRefusedTalk?: boolean;
  interrupted?: boolean;
  onBreak?: boolean;
  sourceLost?: boolean;
  endedAt?: string;
  talk?: NonNullable<Live["talk"]>;
  datedTitle?: NonNullable<Live["datedTitle"]>;
}

/** Lists omit these fields. */
export interface VideoDetails extends Video {
  tags?: string[];
  downloadEnabled?: boolean;
  /** 1 on, 2 off, 3 with approval. */
  commentsPolicy?: Labelled;
}

export interface List<T> {
  total: number;
  data: T[];
}

export interface Range {
  start: number;
  count: number;
}

/** Asks for a list until all of it is here. */
export async function getAll<T>(get: (range: Range) => Promise<List<T>>): Promise<T[]> {
  const all: T[] = [];
  for (;;) {
    const { total, data } = await get({ start: all.length, count: 100 }); // more the node does not give at once
    all.push(...data);
    if (all.length >= total || data.length === 0) return all;
  }
}

export function getVideos(filter: Range & { sort?: string; isLive?: boolean; isLocal?: boolean; nsfw?: boolean }): Promise<List<Video>> {
  return call("GET", `/api/v1/videos${query({ ...filter })}`);
}

/** Those of a channel ("c") or of an account ("a"). */
export function getVideosOf(kind: "c" | "a", name: string, range: Range): Promise<List<Video>> {
  const of = kind === "c" ? path`/api/v1/video-channels/${name}` : path`/api/v1/accounts/${name}`;
  return call("GET", `${of}/videos${query({ ...range, sort: "-publishedAt" })}`);
}

export interface Owner extends Actor {
  id: number;
  description?: string | null;
  ownerAccount?: Actor | null;
  followersCount?: number;
  avatars?: Picture[];
  banners?: Picture[];
}

export function getOwner(kind: "c" | "a", name: string): Promise<Owner> {
  return call("GET", kind === "c" ? path`/api/v1/video-channels/${name}` : path`/api/v1/accounts/${name}`);
}

export function getChannelsOf(account: string): Promise<List<Owner>> {
  return call("GET", `${path`/api/v1/accounts/${account}/video-channels`}?start=0&count=100`);
}

export function getMyVideos(filter: Range & { search?: string; isLive?: boolean; sort?: string; privacyOneOf?: string; exceptTracks?: boolean; includeCollaborations?: boolean }): Promise<List<Video>> {
  return call("GET", `/api/v1/users/me/videos${query({ sort: "-createdAt", ...filter })}`);
}

export function getVideo(ref: string): Promise<VideoDetails> {
  return call("GET", path`/api/v1/videos/${ref}`);
}

export interface VideoChange {
  name?: string;
  description?: string;
  privacy?: Privacy;
  videoPasswords?: string[];
  tags?: string[];
  downloadEnabled?: boolean;
  commentsPolicy?: number;
  channelId?: number;
  openEarlierPart?: boolean;
  /** Confirms that a video which may contain a refused talk is to be published. */
  reviewed?: boolean;
}

export function changeVideo(ref: string, change: VideoChange, headers = {}): Promise<void> {
  // Making a running stream more public waits for its next keyframe.
  return call("PUT", path`/api/v1/videos/${ref}`, { json: change, headers, ...(change.privacy && { patience: 30_000 }) });
}

export function deleteVideo(ref: string): Promise<void> {
  return call("DELETE", path`/api/v1/videos/${ref}`);
}

/** @param auto only if there is none yet */
export function putPoster(ref: string, picture: Blob, auto = false): Promise<void> {
  return call("PUT", path`/api/v1/shoal/videos/${ref}/poster` + (auto ? "?auto=1" : ""), { body: picture, patience: 60_000 });
}

export interface EventSetting {
  schedules?: { startAt: string }[];
  rehearsal?: boolean;
  /** Seconds. */
  absenceTimeout?: number;
}

/** How a live is set up, beside what every video has. */
export interface LiveSetting extends EventSetting {
  permanentLive: boolean;
  saveReplay: boolean;
  /** Set at most one of these two. With neither, a new stream's replay follows the stream. */
  replaySettings?: { privacy: Privacy };
  replayFollowsStream?: true;
  /** 0: a second encoder is refused, 1: it takes over. */
  takeover: number;
  latencyMode?: 1 | 2 | 3;
}

export interface NewLive extends LiveSetting {
  name: string;
  channelId: number;
  privacy: Privacy;
  videoPasswords?: string[];
}

export async function createLive(live: NewLive): Promise<{ uuid: string }> {
  return (await call<{ video: { uuid: string } }>("POST", "/api/v1/videos/live", { json: live })).video;
}

export async function isReplayMorePublic(ref: string): Promise<boolean> {
  return (await call<{ shoal: { replayMorePublic: boolean } }>("GET", path`/api/v1/videos/live/${ref}`)).shoal.replayMorePublic;
}

export function changeLive(ref: string, setting: Partial<LiveSetting>): Promise<void> {
  return call("PUT", path`/api/v1/videos/live/${ref}`, { json: setting });
}

export function addChannel(channel: Actor & { description: string }): Promise<void> {
  return call("POST", "/api/v1/video-channels", { json: channel });
}

export function deleteChannel(name: string): Promise<void> {
  return call("DELETE", path`/api/v1/video-channels/${name}`);
}

export function changeMe(change: { displayName: string; description: string }): Promise<void> {
  return call("PUT", "/api/v1/users/me", { json: change });
}

/** Where a video stands, in the words of the pages. */
export function stateOf(video: Video): State {
  if (!video.isLive) return video.state?.id === 2 ? "making" : video.state?.id === 7 ? "unmade" : "replay";
  switch (video.state?.id) {
    case 4:
      return "waiting";
    case 5:
      return "ended";
    default:
      return video.interrupted ? "interrupted" : "live";
  }
}

/** A video as the cards show it. */
export function cardOf(video: Video): Pick<Live, "uuid" | "name" | "state" | "startedAt" | "channel" | "viewers" | "poster" | "duration" | "views" | "host" | "scheduledAt" | "endedAt" | "mediaMissing" | "onBreak" | "sourceLost" | "talk" | "datedTitle"> {
  const { uuid, name, channel, views } = video;
  const host = video.isLocal === false ? (channel.host ?? "") : "";
  const whose = { name: channel.name, displayName: channel.displayName, avatar: pathOf(channel.avatars) };
  const card = { uuid, name, channel: whose, views, host, state: stateOf(video), startedAt: video.publishedAt, duration: video.duration, ...(video.talk && { talk: video.talk }), ...(video.datedTitle && { datedTitle: video.datedTitle }), ...(video.endedAt && { endedAt: video.endedAt }) };
  const next = card.state === "waiting" && !video.endedAt ? video.liveSchedules?.find((s) => Date.parse(s.startAt) > Date.now()) : undefined;
  return { ...card, ...(next ? { scheduledAt: next.startAt } : {}), viewers: video.viewers ?? 0, poster: video.previewPath ?? "", mediaMissing: video.mediaMissing ?? false, onBreak: video.onBreak ?? false, sourceLost: video.sourceLost ?? false };
}
