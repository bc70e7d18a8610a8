// Playlists, in PeerTube's shapes.
import { call, path, query } from "./call.ts";
import type { Picture } from "./faces.ts";
import type { Actor, Privacy } from "./lives.ts";
import { getAll, type Labelled, type List, type Range, type Video } from "./videos.ts";

export interface Playlist {
  id: number;
  uuid: string;
  displayName: string;
  description: string | null;
  privacy: Labelled<Privacy>;
  /** 1 one that was made, 2 "Watch later". */
  type: Labelled;
  videosLength: number;
  thumbnailPath: string | null;
  ownerAccount: Actor & { host?: string; avatars?: Picture[] };
  videoChannel: (Actor & { id: number; host?: string; avatars?: Picture[] }) | null;
  /** false for one of another instance. */
  isLocal?: boolean;
}

export interface Element {
  id: number;
  /** From 1. */
  position: number;
  /** Seconds, where only a part of the video is meant. */
  startTimestamp?: number | null;
  stopTimestamp?: number | null;
  /** null if it is not to be seen. */
  video: Video | null;
}

/** Where a video is in one's playlists. */
export interface Place {
  playlistId: number;
  playlistElementId: number;
}

/** All of an account's, or of a channel's, that one may see: for one's own, "Watch later" comes first. */
export async function getPlaylistsOf(name: string, channel = false): Promise<Playlist[]> {
  const whose = channel ? path`/api/v1/video-channels/${name}` : path`/api/v1/accounts/${name}`;
  const all = await getAll<Playlist>((range) => call("GET", `${whose}/video-playlists${query({ ...range, sort: "-updatedAt" })}`));
  return all.sort((a, b) => b.type.id - a.type.id);
}

export function getPlaylist(ref: string): Promise<Playlist> {
  return call("GET", path`/api/v1/video-playlists/${ref}`);
}

export function getElements(ref: string, range: Range): Promise<List<Element>> {
  return call("GET", path`/api/v1/video-playlists/${ref}/videos` + query({ ...range }));
}

export interface PlaylistChange {
  displayName: string;
  description?: string;
  privacy: Exclude<Privacy, 4 | 5>;
  /** null for none. */
  videoChannelId?: number | null;
}

export async function addPlaylist(p: PlaylistChange): Promise<{ id: number; uuid: string }> {
  return (await call<{ videoPlaylist: { id: number; uuid: string } }>("POST", "/api/v1/video-playlists", { json: p })).videoPlaylist;
}

export function deletePlaylist(id: number): Promise<void> {
  return call("DELETE", path`/api/v1/video-playlists/${id}`);
}

export function addTo(playlist: number, videoId: string): Promise<void> {
  return call("POST", path`/api/v1/video-playlists/${playlist}/videos`, { json: { videoId } });
}

export function removeFrom(playlist: number, element: number): Promise<void> {
  return call("DELETE", path`/api/v1/video-playlists/${playlist}/videos/${element}`);
}

/** Puts the video at a position behind the one at another, 0 for the beginning. */
export function moveIn(playlist: number, startPosition: number, insertAfterPosition: number): Promise<void> {
  return call("POST", path`/api/v1/video-playlists/${playlist}/videos/reorder`, { json: { startPosition, insertAfterPosition } });
}

export async function getPlaces(video: number): Promise<Place[]> {
  return (await call<Record<string, Place[]>>("GET", `/api/v1/users/me/video-playlists/videos-exist${query({ videoIds: video })}`))[video] ?? [];
}
