// Gives uploaded tracks the cover image of their folder.
import { ignoreFailure } from "../api/call.ts";
import { putPoster } from "../api/videos.ts";
import { poster } from "../picture.ts";
import { coverFinder } from "./folder.ts";

/**
 * Returns a function that offers a track its folder's cover, which the node uses unless the track
 * has its own. The function never fails, because a track plays without a cover too.
 */
export function coverSender(chosen: File[]): (track: File, uuid: string) => Promise<void> {
  const findCover = coverFinder(chosen);
  let latest: { cover: File; jpeg: Promise<Blob> } | undefined; // an album's tracks are sent in a row
  return async (track, uuid) => {
    const cover = findCover(track);
    if (!cover) return;
    if (latest?.cover !== cover) latest = { cover, jpeg: poster(cover) };
    await latest.jpeg.then((jpeg) => putPoster(uuid, jpeg, true)).catch(ignoreFailure);
  };
}
