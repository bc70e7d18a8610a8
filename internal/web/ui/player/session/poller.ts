// Polls a stream's status, at an interval that depends on what the player is doing. While the
// server pushes the status, most polls are skipped.
import type { Phase } from "./phase.ts";

/** In ms. During playback, the media reports most changes sooner than a poll would. */
const intervals: Record<Phase, number> = {
  connecting: 1000,
  waiting: 2000,
  playing: 30_000,
  buffering: 1500,
  interrupted: 1000,
  unreachable: 1500,
  ended: 5000,
  offered: 30_000,
  gone: 10_000,
  missing: 5000,
  unsupported: 30_000,
  full: 5000,
  locked: 60_000,
  login: 15_000,
  forbidden: 15_000,
};

/** After a node has failed, an encoder usually reconnects within this time. In s. */
const reconnectWindow = 8;
const reconnectInterval = 400; // ms

/** Most network outages end within this time. Polling faster for longer would burden an overloaded node. In s. */
const outageWindow = 8;
const outageInterval = 700; // ms

/** A viewer who has rewound learns only from the status that the stream has ended. In ms. */
const rewindInterval = 10_000;

/** A replay is usually ready within this time after the stream's end. In s. */
const replayWindow = 20;
const replayInterval = 1500; // ms

/** A stream that was ended by accident usually continues within this time. In s. */
const reopenWindow = 300;

/** Tokens and the offers that depend on the viewer are not pushed, and are renewed this often. In ms. */
const renewalInterval = 25_000;

/** In the other phases, a poll also tests the server or repeats an attempt. */
const pushedPhases: Phase[] = ["connecting", "waiting", "playing", "interrupted", "ended"];

/** Durations are in s, and Infinity if the event has not happened. */
export interface PollState {
  phase: Phase;
  /** The server will push the next change. */
  pushed: boolean;
  /** Playback has failed, and recovery waits for the next status. */
  recovering: boolean;
  /** A live stream is played from its recording. */
  rewound: boolean;
  sinceNodeFailed: number;
  sinceEnded: number;
  inPhase: number;
}

/** Returns the time until the next poll, in ms. */
export function pollInterval({ phase, recovering, rewound, sinceNodeFailed, sinceEnded, inPhase }: PollState): number {
  if (phase === "interrupted" && sinceNodeFailed < reconnectWindow) return reconnectInterval;
  if (phase === "unreachable" && inPhase < outageWindow) return outageInterval;
  if (recovering) return intervals.interrupted;
  if (rewound && phase === "playing") return rewindInterval;
  if (phase === "ended" && sinceEnded < replayWindow) return replayInterval;
  if (phase === "offered" && inPhase < reopenWindow) return intervals.ended;
  return intervals[phase];
}

export interface PollTarget<T> {
  request(): Promise<T>;
  received(status: T): void;
  failed(error: unknown): void;
  state(): PollState;
}

/** Once started, it polls until the page is closed. Only the result of the latest request is reported. */
export class Poller<T> {
  private latest = 0;
  private polledAt = -Infinity;
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly target: PollTarget<T>) {}

  /** Replaces the next poll with one after a delay in ms. */
  schedule(delay: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => void this.poll(), delay);
  }

  /** Is like schedule, but skips the poll if the status is being pushed by then. */
  scheduleRoutine(delay = this.nextInterval()): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => {
      const { pushed, phase } = this.target.state();
      const recent = performance.now() - this.polledAt < renewalInterval;
      if (pushed && recent && pushedPhases.includes(phase)) this.scheduleRoutine();
      else void this.poll();
    }, delay);
  }

  /** Polls now, and ignores the reply to a request that is under way. */
  restart(): void {
    this.latest++;
    this.schedule(0);
  }

  /** Polls without waiting for a timer, which at the start of a page would run only after its first layout. */
  async poll(): Promise<void> {
    const { target } = this;
    const id = ++this.latest;
    const [result] = await Promise.allSettled([target.request()]);
    if (id !== this.latest) return;
    if (result.status === "fulfilled") target.received(result.value);
    else target.failed(result.reason);
    this.polledAt = performance.now();
    this.scheduleRoutine();
  }

  /** Jitter keeps viewers who lost the same node from polling in step. */
  private nextInterval(): number {
    return pollInterval(this.target.state()) * (0.85 + 0.3 * Math.random());
  }
}
