// The mark on a video that may contain a refused talk. Only those who manage the video receive it.
import { text } from "../studio/text.ts";
import "../words/talks.ts";

interface Markable {
  mayContainRefusedTalk?: boolean;
}

/** Returns a badge if any of the videos is marked. */
export function markBadge(...videos: Markable[]): HTMLElement[] {
  const isMarked = videos.some((video) => video.mayContainRefusedTalk);
  return isMarked ? [text("span", "talks.marked", { class: "badge bad" })] : [];
}
