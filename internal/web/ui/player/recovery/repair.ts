// Repair gets playback going again after an error, a failed transport, an outage or a move to another node.
// Times are in s.
import type { Phase } from "../session/phase.ts";
import type { Mode, Source } from "../transports/source.ts";
import type { Request } from "../transports/transport.ts";
import { Recovery, type Remedy, type Trouble } from "./recovery.ts";
import type { Selector } from "./selector.ts";
import { probeTimeout, type Servers, silenceTimeout } from "./servers.ts";

/** Standing still for this long without an error is an error too. */
const stuckAfter = 8;

/** After a shorter standstill, TCP's own retransmissions end an outage as soon as a new source would. */
const frozenAfter = 3;

const now = () => performance.now() / 1000;

/** The part of the player that Repair uses. */
export interface Repaired {
  readonly video: HTMLVideoElement;
  readonly servers: Servers;
  readonly selector: Selector;
  readonly updates: { schedule(delay?: number): void; restart(): void };
  readonly source: Source | undefined;
  readonly uplink: { holdBack: number };
  readonly transport: string;
  opening: Request | undefined;
  readonly mode: Mode;
  readonly phase: Phase;
  readonly wanted: boolean;
  readonly played: boolean;
  readonly stalledSince: number | undefined;
  moving(): boolean;
  here(): Mode;
  open(mode: Mode, fallback?: boolean): void;
  play(): Promise<void>;
  onWaiting(): void;
}

export class Repair {
  /** What to do once the server has confirmed that the video continues. */
  pending: Remedy | undefined;
  /** When the source was opened, or last had trouble. */
  troubleSince = 0;
  /** When media last arrived. */
  mediaAt = 0;
  /** When the server last failed to reply while playback stood still. */
  unansweredAt = -Infinity;
  private progressAt = Infinity;
  /** When media last arrived after a long silence. */
  private silenceEndedAt = -Infinity;
  private readonly recovery = new Recovery();

  constructor(private readonly player: Repaired) {
    player.servers.onMove(() => this.onMove());
  }

  mediaArrived(): void {
    if (now() - this.mediaAt > probeTimeout / 1000) this.silenceEndedAt = now();
    this.mediaAt = now();
  }

  progressed(): void {
    this.progressAt = now();
    this.recovery.playing(now());
  }

  /** Looks for a silent node and for playback that is stuck. Call it regularly unless playback is paused. */
  watch(): void {
    const { source, servers, stalledSince, played, phase } = this.player;
    // The HLS loader notices silence by itself, but only while it has requests pending.
    const continuous = source?.pushed || source?.way === "mesh";
    const silent = continuous ? now() - this.mediaAt > silenceTimeout / 1000 : stalledSince !== undefined;
    if (silent) void servers.check();
    const still = stalledSince ?? (played ? undefined : this.troubleSince);
    if (!source || this.pending || still === undefined || phase === "interrupted") return;
    if (now() - Math.max(still, this.troubleSince) <= stuckAfter + (played ? 0 : this.player.uplink.holdBack)) return;
    // A CDN that keeps a playlist for too long causes no error.
    if (this.player.transport === "cdn") this.fallBack("cdn", "stuck");
    else this.trouble("network", "stuck");
  }

  trouble(trouble: Trouble, detail: string): void {
    const plan = this.recovery.failed(trouble, now(), this.player.played);
    console.info("player:", trouble, detail, plan.remedy);
    this.pending = plan.remedy;
    this.troubleSince = now();
    if (plan.remedy === "mend") this.apply();
    else this.player.updates.schedule(plan.wait * 1000);
  }

  /** Applies the pending remedy, if there is one. */
  apply(): void {
    const { player, pending } = this;
    this.pending = undefined;
    if (pending === "resume") {
      const reloads = player.source?.way === "native" && !!player.video.error; // which leaves the element paused
      player.source?.resume();
      if (reloads && player.wanted) void player.play();
    }
    if (pending === "rebuild") player.open(player.here());
    if (pending === "mend") {
      player.source?.mend();
      if (player.wanted) void player.play();
    }
  }

  /** Gives up a transport, and opens the next. */
  fallBack(transport: string, reason: string): void {
    const { player } = this;
    const { selector, played } = player;
    const way = player.source?.way;
    console.info("player:", way, "failed:", reason);
    selector.failed(transport);
    if (way === "websocket") selector.failed(way); // WebTransport tries it too
    if (played) {
      selector.markWeak();
      player.updates.schedule(0); // the network may be down
    }
    player.open(player.here(), true);
  }

  /** Each node offers its own transports, so a source is opened again only after the new node has replied. */
  private onMove(): void {
    const { player } = this;
    const { servers, source } = player;
    const moving = player.moving();
    // A lone node's source is kept if its buffer has outlasted the outage, or if the link or the device is only slow.
    // A fallback that was opened during the outage may have received its first bytes just before the node's reply.
    const justResumed = !player.played && now() - this.silenceEndedAt < silenceTimeout / 1000;
    const silent = justResumed || now() - this.mediaAt > probeTimeout / 1000;
    const frozen = !moving && silent && now() - this.progressAt > frozenAfter;
    if (!servers.clustered && !frozen) return;
    player.opening = undefined;
    if (!moving) {
      this.unansweredAt = now();
      player.selector.forgetSince(this.progressAt); // the outage was to blame, not a firewall or a slow link
    }
    const blocked = !moving && servers.credentials === "omit"; // only a new source uses the spare connection
    if (source && (blocked || !(source.movable && player.played))) {
      source.suspend();
      this.pending = "rebuild";
      if (source.realtime) source.realtime.flowing = false;
      player.onWaiting();
    }
    if (servers.clustered)
      player.updates.restart(); // discards the old node's reply
    else player.updates.schedule(0);
  }
}
