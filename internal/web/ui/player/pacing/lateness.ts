// Lateness measures for how long a link holds up live media. It does no I/O. Times are in s.

/** Longer than any delay that a buffer should bridge, together with catching up after it. */
const history = 6;
/** Media that gains more than fillGain on the clock within fillPeriod is a backlog. */
const fillPeriod = 0.7;
const fillGain = 0.2;

/** A lead is the end of the received media minus the clock. It is highest for media that was not held up. */
interface Arrival {
  at: number;
  lead: number;
  /** The lead just before this arrival. */
  lowest: number;
  /** The highest lead before this arrival. */
  earlier: number;
  reported: number;
}

export class Lateness {
  /** The highest recent lead. */
  lead = -Infinity;
  private arrivals: Arrival[] = [];
  private end = Infinity;

  /**
   * Records that media up to end has arrived, and returns the longest wait that this reveals. A wait counts only as far
   * as the media catches up afterwards, because no buffer helps against a paused encoder or a link that is too slow.
   */
  arrived(end: number, now: number): number {
    const lead = end - now;
    this.arrivals = this.arrivals.filter(({ at }) => now - at < history);
    const earlier = Math.max(...this.arrivals.map((a) => a.lead));
    this.arrivals.push({ at: now, lead, lowest: this.end - now, earlier, reported: 0 });
    this.end = end;
    this.lead = Math.max(earlier, lead);
    let longest = 0;
    for (const arrival of this.arrivals) {
      const wait = Math.min(arrival.earlier, lead) - arrival.lowest;
      const outage = arrival.earlier - arrival.lowest > history / 2;
      if (outage) this.arrivals = [];
      if (wait < arrival.reported + 0.02) continue;
      arrival.reported = wait;
      longest = Math.max(longest, wait);
    }
    return this.arrivals.length > 0 ? longest : 0;
  }

  /** Whether a backlog is still arriving, so that the live edge is not known yet. */
  filling(now: number): boolean {
    const first = this.arrivals.find(({ at }) => now - at < fillPeriod);
    return !!first && this.lead - first.earlier > fillGain;
  }
}
