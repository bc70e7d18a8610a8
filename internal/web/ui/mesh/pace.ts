// Compares the parts that the player takes with those that the node announces.

/** In parts: about 3 s, twice the longest wait for peers. */
const maxBacklog = 15;
/** Each part taken clears this much backlog, so a player must take 80% of them to keep up. */
const credit = 1.25;
const maxIgnored = 30;

export class Pace {
  /** The player is short of CPU or bandwidth, and will skip much of the stream. */
  lagging = false;
  /** The buffer is being filled for a player that has not started. */
  prefilling = false;
  private backlog = 0;
  private ignored = 0;

  /** The player is paused or has left the live edge. */
  get idle(): boolean {
    return this.ignored > maxIgnored;
  }

  announced(): void {
    if (this.prefilling) return;
    this.ignored++;
    if (this.backlog < maxBacklog) this.backlog++;
    else this.lagging = true;
  }

  requested(): void {
    this.ignored = 0;
  }

  taken(parts: number): void {
    this.ignored = 0;
    this.backlog = Math.max(0, this.backlog - credit * parts);
    if (this.backlog === 0) this.lagging = false;
  }
}
