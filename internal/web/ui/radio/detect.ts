// Detects a stream or replay that has no video.
import type { Player } from "../player/player.ts";

/** Returns undefined while the tracks are unknown, such as between two broadcasts. */
export function isRadio({ live, video, audioOnly }: Player): boolean | undefined {
  if (!live) return undefined;
  if (live.videoCodec || live.height > 0 || video.videoWidth > 0) return false;
  // The API does not list the tracks of replays and remote videos.
  const playsAudio = video.readyState >= HTMLMediaElement.HAVE_CURRENT_DATA && !audioOnly && !video.srcObject;
  return live.audioCodec || playsAudio || (live.vodUrl && !live.host) ? true : undefined;
}
