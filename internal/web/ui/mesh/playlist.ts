// The node's LL-HLS playlist, kept current by patches instead of one HTTP request per part.
import { applyPatch, type Patch } from "./wire.ts";

/** After this silence, the player asks over HTTP, where it can fail over to another node. In ms. */
const maxAge = 1500;

export class Playlist {
  text = "";
  private lines: string[] = [];
  private updated = -Infinity;
  private last = { segment: -1, part: -1 };

  update(now: number, patch: Patch): void {
    this.lines = applyPatch(this.lines, patch);
    this.text = `${this.lines.join("\n")}\n`;
    this.updated = now;
    const name = /-(\d+)\.(\d+)\.mp4"/.exec(this.text.slice(this.text.lastIndexOf("#EXT-X-PART:")));
    if (name) this.last = { segment: Number(name[1]), part: Number(name[2]) };
  }

  fresh(now: number): boolean {
    return now - this.updated < maxAge;
  }

  /** Returns whether the playlist answers a blocking reload with these delivery directives. */
  has(segment = -1, part = Infinity): boolean {
    return this.last.segment > segment || (this.last.segment === segment && this.last.part >= part);
  }
}
