// Search, in PeerTube's shapes. Another instance may have to be asked: that takes longer than the node alone.
import { call, query } from "./call.ts";
import type { Playlist } from "./playlists.ts";
import type { List, Owner, Range, Video } from "./videos.ts";

const patience = 15_000; // ms

export interface Wanted extends Range {
  search?: string;
  isLive?: string;
  isLocal?: string;
  sort?: string;
  nsfw?: string;
  startDate?: string;
  durationMin?: number;
  durationMax?: number;
}

export function searchVideos(wanted: Wanted): Promise<List<Video>> {
  return call("GET", `/api/v1/search/videos${query({ ...wanted })}`, { patience });
}

export function searchChannels(search: string, range: Range): Promise<List<Owner & { host?: string; isLocal?: boolean; url?: string }>> {
  return call("GET", `/api/v1/search/video-channels${query({ search, ...range })}`, { patience });
}

export function searchPlaylists(search: string, range: Range): Promise<List<Playlist>> {
  return call("GET", `/api/v1/search/video-playlists${query({ search, ...range })}`, { patience });
}
