// The node's LL-HLS playlist, kept current by patches instead of one HTTP request per part.
import { applyPatch, type Patch } from "./wire.ts";

/** After this silence, the player asks over HTTP, where it can fail over to another node. In ms. */
const maxAge = 1500;

const keptSegments = 20;

export function fileName(url: string): string {
  return url.replace(/\?.*/, "").replace(/.*\//, "");
}

export class Playlist {
  /** The names of the parts of recent segments, which the playlist itself lists for only 6 s. */
  readonly segments = new Map<string, string[]>();
  private lines: string[] = [];
  private updated = -Infinity;
  private last = { segment: -1, part: -1 };

  /**
   * The node leaves out the preload hint, so a comment takes its place. If a segment's name came last, hls.js would give
   * that segment's timestamps to the next one, and lose its position.
   */
  get text(): string {
    return `${this.lines.join("\n")}\n# end\n`;
  }

  update(now: number, patch: Patch): void {
    this.lines = applyPatch(this.lines, patch);
    this.updated = now;
    let parts: string[] = [];
    for (const line of this.lines) {
      const [, name, segment, part] = /^#EXT-X-PART:.*URI="(.*-(\d+)\.(\d+)\.mp4)"/.exec(line) ?? [];
      if (name) {
        parts.push(name);
        this.last = { segment: Number(segment), part: Number(part) };
      } else if (parts.length > 0 && !line.startsWith("#")) {
        this.segments.set(line, parts);
        parts = [];
      }
    }
    for (const name of [...this.segments.keys()].slice(0, -keptSegments)) this.segments.delete(name);
  }

  /** Returns how many seconds before the end playback can start, given which parts are available. */
  playable(isAvailable: (name: string) => boolean): number {
    let length = 0;
    let playable = 0;
    for (const line of this.lines.filter((l) => l.startsWith("#EXT-X-PART:")).reverse()) {
      if (!isAvailable(/URI="(.*?)"/.exec(line)?.[1] ?? "")) break;
      length += Number(/DURATION=([\d.]+)/.exec(line)?.[1]);
      if (line.includes("INDEPENDENT=YES")) playable = length;
    }
    return playable;
  }

  fresh(now: number): boolean {
    return now - this.updated < maxAge;
  }

  /** Returns whether the playlist answers a blocking reload with these delivery directives. */
  has(segment = -1, part = Infinity): boolean {
    return this.last.segment > segment || (this.last.segment === segment && this.last.part >= part);
  }
}
