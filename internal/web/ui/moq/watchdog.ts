// Watchdog measures a push connection for the recovery policy. It does no I/O.
import type { Health } from "../player/transports/source.ts";

/** Seconds between readings. Timeouts count readings, so a suspended page does not trigger them. */
export const interval = 0.25;

/** Each second of smooth playback makes up for a stall of this many seconds. */
const forgiveness = 0.1;

export class Watchdog {
  /** Seconds since anything arrived. */
  private silent = 0;
  private stalled = 0;
  private hasMedia = false;

  /** Replies to pings are not media. They continue while the encoder is disconnected. */
  received(media: boolean): void {
    this.silent = 0;
    this.hasMedia ||= media;
  }

  /** Forgets the stalls of a track that has been replaced. */
  reset(): void {
    this.stalled = 0;
  }

  /** Takes a reading. */
  check(waiting: boolean): Pick<Health, "waiting" | "silent" | "stalled"> {
    this.silent += interval;
    if (!waiting) this.stalled = Math.max(0, this.stalled - interval * forgiveness);
    else if (this.hasMedia) this.stalled += interval;
    this.hasMedia = false;
    return { waiting, silent: this.silent, stalled: this.stalled };
  }
}
