// Arrivals notices that parts come more slowly than they play. It has no I/O or clock; times are in ms.

/** A part is late if it follows the previous one after this many times its duration. */
const late = 1.2;

export class Arrivals {
  private latest: { at: number; bytes: number }[] = [];

  add(now: number, bytes: number): void {
    this.latest = [...this.latest.slice(-3), { at: now, bytes }];
  }

  /**
   * Returns the throughput in bit/s if two of the last three parts were late. One is not enough: the encoder may have
   * paused, or a peer left.
   */
  shortfall(partDuration: number): number | undefined {
    const parts = this.latest.slice(1).map(({ at, bytes }, i) => ({ bytes, gap: at - (this.latest[i]?.at ?? at) }));
    const sum = (field: "bytes" | "gap") => parts.reduce((total, part) => total + part[field], 0);
    const limit = late * partDuration;
    if (parts.filter(({ gap }) => gap > limit).length < 2 || sum("gap") <= limit * parts.length) return undefined;
    return (8000 * sum("bytes")) / sum("gap");
  }
}
