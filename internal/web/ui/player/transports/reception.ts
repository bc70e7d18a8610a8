// Reception judges a WebRTC connection by its statistics. It does no I/O.

/** Totals since the connection began. Times are in seconds. */
export interface Counters {
  /** Includes the server's reports, which continue while the encoder is disconnected. */
  transportBytes: number;
  mediaBytes: number;
  videoBytes: number;
  frames: number;
  /** Summed over all frames. */
  bufferTime: number;
  decodeTime: number;
  /** Time for which the video was frozen. */
  frozenTime: number;
  nacks: number;
  /** The latest measurements, not totals. */
  roundTrip: number;
  /** Since the last media packet. */
  silence: number;
}

/** Seconds between readings. Timeouts count readings, so a suspended page does not trigger them. */
export const interval = 0.25;

const stallTimeout = 1.25;
const failureTimeout = 1.75;
/** Packet loss may freeze the video for maxFrozen seconds within this many. */
const history = 15;
const maxFrozen = 3;

/** Packets are normally this far apart at most, since audio is converted a chunk at a time. */
const packetInterval = 0.12;
/** A longer buffer could not be told from a failure. */
const maxMargin = 1.25;
/** The browser holds the video for as long as the buffer grows, so it grows by about a frame per reading. */
const marginStep = 0.04;

export class Reception {
  /** Seconds from the server to the decoder's output; undefined before the first frame. */
  latency: number | undefined;
  /** Seconds that a frame waits in the jitter buffer. */
  buffer = 0;
  /** Seconds to add to the jitter buffer. */
  margin = 0;
  private readonly readings: Counters[] = [];
  private undecoded = 0;

  add(c: Counters): void {
    this.readings.push(c);
    if (this.readings.length > history / interval + 1) this.readings.shift();
    const frames = this.growth("frames", 1);
    if (frames > 0) {
      this.buffer = this.growth("bufferTime", 1) / frames;
      this.latency = c.roundTrip / 2 + this.buffer + this.growth("decodeTime", 1) / frames;
    }
    if (this.growth("frames", interval) > 0) this.undecoded = 0;
    else if (c.frames === 0 || this.growth("videoBytes", interval) > 0) this.undecoded += interval;
  }

  /** How much a counter grew over the last seconds. */
  growth(name: keyof Counters, seconds: number): number {
    const from = this.readings.at(-1 - seconds / interval) ?? this.readings[0];
    return (this.readings.at(-1)?.[name] ?? 0) - (from?.[name] ?? 0);
  }

  /** Moves margin one step towards a target. It stays 0 until the first frame, which it would delay. */
  approach(target: number): void {
    if (this.latency !== undefined) this.margin = Math.min(target, maxMargin, this.margin + marginStep);
  }

  /** How long the link has held up the media of the last reading. */
  get late(): number {
    const [before, now] = this.readings.slice(-2);
    if (!before || !now) return 0;
    // The pause ended at some time between the readings.
    const pause =
      before.silence > packetInterval && now.mediaBytes > before.mediaBytes ? before.silence + interval / 2 : 0;
    return Math.max(pause, now.nacks > before.nacks ? 2 * now.roundTrip : 0);
  }

  /** The length of a freeze that has just ended, unless it was long enough to show in flowing. */
  get freeze(): number {
    const seconds = this.growth("frozenTime", interval);
    return seconds < stallTimeout ? seconds : 0;
  }

  get flowing(): boolean {
    return !this.idle("mediaBytes", stallTimeout);
  }

  /** Why another transport should be used, if it should. */
  get failure(): string | undefined {
    if (this.idle("transportBytes", failureTimeout) && this.idle("mediaBytes", failureTimeout))
      return "connection lost";
    if (this.undecoded >= failureTimeout + this.margin) return "no decodable video";
    // A disconnected encoder freezes the video too, but without a stream of retransmission requests.
    if (this.growth("frozenTime", history) > maxFrozen && this.growth("nacks", history) > history)
      return "too much packet loss";
    return undefined;
  }

  private idle(name: keyof Counters, seconds: number): boolean {
    return this.readings.length > seconds / interval && this.growth(name, seconds) === 0;
  }
}
