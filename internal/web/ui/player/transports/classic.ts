// Chooses playlists of whole segments for the clients that cannot use LL-HLS.
import { withParameter } from "../session/seat.ts";
import { overHttp2 } from "./link.ts";
import type { Request } from "./transport.ts";

/** Returns the playlist with whole segments for a low-latency one. */
export function classicUrl(url: string): string {
  return url.replace("/master.m3u8", "/classic.m3u8").replace("/audio.m3u8", "/classic-audio.m3u8");
}

/**
 * Returns the URL for the browser's own player and for AirPlay. Without HTTP/2, Apple's player
 * ignores parts, and a low-latency playlist's segments need not start with a keyframe.
 * Either way the URL can reach an Apple TV, whose playlists must not list audio alone beside video.
 */
export function nativeUrl({ url, live, mode }: Request): string {
  if (live.host) return url;
  const playlist = mode.kind === "live" && !overHttp2() ? classicUrl(url) : url;
  return withParameter(playlist, "audioOnly=no");
}
