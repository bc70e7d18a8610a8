// Seat remembers where the viewer has been watching. A full server refuses newcomers, but lets its
// own viewers open the stream again, as they do to change quality or to rewind.
import type { Live } from "../../api/lives.ts";

/** How long after the last playback a viewer still counts as watching. In s. */
const keptFor = 300;

export class Seat {
  private origin = "";
  private playedAt = -Infinity;

  played(origin: string, now: number): void {
    this.origin = origin;
    this.playedAt = now;
  }

  leave(): void {
    this.playedAt = -Infinity;
  }

  heldAt(origin: string, now: number): boolean {
    return origin === this.origin && now - this.playedAt < keptFor;
  }
}

export const withParameter = (url: string, pair: string) => url + (url.includes("?") ? "&" : "?") + pair;

export function resumeUrl(url: string): string {
  return withParameter(url, "resume=1");
}

/** Marks the playlist of a newcomer who has agreed to share. */
export function shareUrl(url: string): string {
  return withParameter(url, "share=1");
}

/** Marks the URLs of the transports other than HLS. */
export function resumeLive(live: Live): Live {
  const marked = { ...live };
  if (live.whepUrl) marked.whepUrl = resumeUrl(live.whepUrl);
  if (live.moq) {
    marked.moq = { ...live.moq, url: resumeUrl(live.moq.url) };
    if (live.moq.webTransportUrl) marked.moq.webTransportUrl = resumeUrl(live.moq.webTransportUrl);
  }
  return marked;
}
