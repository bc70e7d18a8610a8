// A listener's membership of a swarm on a short line. The node sends no playlist, which would be most of its signaling.
import { Pace } from "./pace.ts";
import type { Playable } from "./queue.ts";
import { playoutDelay } from "./scheduler.ts";
import { Session } from "./session.ts";
import type { Traffic } from "./sharing.ts";
import type { Init } from "./wire.ts";

/** The longest wait for a first buffer. In ms. */
const prefillTimeout = 8000;

/** Returns the distance to keep from the live edge, in s. It is the same as with hls.js. */
export function holdBackOf({ partTarget }: Init): number {
  return Math.max(playoutDelay + 200, 2.5 * partTarget) / 1000;
}

export class AudioFeed {
  readonly session: Session;
  /** Resolves when playback can start at the hold-back. */
  readonly ready: Promise<void>;
  /** Is called when a part may have arrived, or the session has ended. */
  onChange = (): void => undefined;
  private readonly pace = new Pace();

  constructor(
    url: string,
    private readonly traffic: Traffic,
  ) {
    this.pace.prefilling = true;
    this.session = new Session(`${url}?noplaylist`, this.pace, traffic, true, () =>
      queueMicrotask(() => this.onChange()),
    );
    this.session.scheduler.awaitParents();
    this.session.scheduler.expectAudio();
    this.ready = new Promise((resolve) => {
      this.onChange = () => {
        if (this.isFilled() || this.session.closed || this.session.now() > prefillTimeout) resolve();
      };
    });
  }

  take(): Playable | undefined {
    this.pace.prefilling = false;
    const part = this.session.queue.take();
    if (!part) return undefined;
    this.pace.taken(1);
    this.traffic.loaded += part.data.length;
    if (part.fromPeer) this.traffic.fromPeers += part.data.length;
    return part;
  }

  close(): void {
    this.session.close();
  }

  private isFilled(): boolean {
    const first = this.session.queue.peek();
    if (!first) return false;
    const startedAt = first.announcedAt - first.init.partTarget / 1000;
    return performance.now() / 1000 - startedAt >= holdBackOf(first.init);
  }
}
