// Updates follows a video's status, and moves the player along as a stream starts, pauses and ends.
import { failed } from "../../api/call.ts";
import type { Live } from "../../api/lives.ts";
import type { Sharing } from "../../mesh/sharing.ts";
import { connect } from "../../moq/connect.ts";
import { type Details, type PushedState, StateChannel } from "../../moq/state.ts";
import type { Event } from "../recovery/events.ts";
import type { Servers } from "../recovery/servers.ts";
import type { State } from "../recovery/state.ts";
import type { Rewind } from "../rewind.ts";
import type { Mode, Source } from "../transports/source.ts";
import type { Request } from "../transports/transport.ts";
import { reachable } from "./origins.ts";
import { type Pass, Shut } from "./pass.ts";
import type { Phase } from "./phase.ts";
import { Poller, type PollState } from "./poller.ts";
import { completeStatus } from "./pushed.ts";

const now = () => performance.now() / 1000;

/** The part of the player that Updates uses. */
export interface Updated {
  readonly video: HTMLVideoElement;
  readonly servers: Servers;
  readonly source: Source | undefined;
  readonly opening: Request | undefined;
  readonly mode: Mode;
  readonly phase: Phase;
  readonly stalledSince: number | undefined;
  live: Live | undefined;
  wanted: boolean;
  /** Where a replay begins, in s. */
  from: number;
  readonly phaseAt: number;
  readonly pass: Pass;
  readonly sharing: Sharing;
  readonly rewind: Rewind;
  readonly recovery: Readonly<State>;
  readonly uplink: { update(now: number): boolean };
  report(event: Event): void;
  moving(): boolean;
  open(mode: Mode): void;
  close(): void;
  enter(phase: Phase): void;
  finish(phase?: Phase): void;
  changed(): void;
}

export class Updates extends Poller<Live> {
  endedAt = -Infinity;
  readonly channel = new StateChannel(
    (url, stop) => connect("websocket", { url }, { jitter: true, wait: true }, stop),
    (state) => void this.pushed(state),
  );
  private details: Details | undefined;
  private first: Live | undefined;
  /** The viewer was watching when the stream became its replay, and continues if it is reopened. */
  private resumes = false;

  constructor(private readonly player: Updated) {
    super({
      request: () => this.request(),
      received: (live) => this.received(live),
      failed: (error) => this.failed(error),
      state: () => this.state(),
    });
    addEventListener("pagehide", () => this.channel.stopWaiting());
  }

  nextVideo(): void {
    this.channel.stopWaiting();
    this.first = undefined;
    this.resumes = false;
    this.restart();
  }

  private async request(): Promise<Live> {
    const { pass, servers, sharing } = this.player;
    const live = await pass.ask();
    await servers.prepare(live, sharing.wanted(live));
    return live;
  }

  private async pushed(state: PushedState): Promise<void> {
    const { live: previous, servers, sharing } = this.player;
    if (!previous?.push) return;
    const live = completeStatus(state, previous);
    const { origin } = servers;
    await servers.prepare(live, sharing.wanted(live));
    if (this.channel.state !== state || servers.origin !== origin) return;
    this.received(live);
    const offersChanged = live.line !== previous.line;
    if (offersChanged || (previous.push.partial && this.details !== state.details)) this.schedule(0);
    this.details = state.details;
  }

  /** A poll can cross a push, or see a state that is too brief to be pushed. Polling then continues. */
  private reliesOnPush(): boolean {
    const { live, recovery } = this.player;
    if (!live?.push || live.state !== this.channel.state?.details.status.state) return false;
    return live.state !== "live" || !recovery.pending;
  }

  /** Keeps a socket open while there is no media. A push source may take it until the next status. */
  private updateSocket({ push, state }: Live, wasLive: boolean): void {
    if (push && state !== "live") this.channel.wait(this.player.servers.url(push.moq.url));
    else if (!push || wasLive) this.channel.stopWaiting();
  }

  private state(): PollState {
    const { servers, stalledSince, phase, phaseAt, mode, recovery } = this.player;
    const stalledAt = servers.failedOver ? stalledSince : undefined;
    return {
      phase,
      pushed: this.reliesOnPush(),
      recovering: !!recovery.pending,
      rewound: mode.kind === "dvr",
      sinceNodeFailed: now() - Math.max(stalledAt ?? -Infinity, recovery.unansweredAt),
      sinceEnded: now() - this.endedAt,
      inPhase: now() - phaseAt,
    };
  }

  private received(live: Live): void {
    const { player } = this;
    this.first ??= live;
    if (!reachable(live, this.first, location.origin)) {
      location.reload();
      return;
    }
    const wasLive = player.live?.state === "live";
    player.live = live;
    const uplinkChanged = player.uplink.update(now());
    if (uplinkChanged) player.report({ type: "uplinkChanged" });
    // A viewer who has rewound watches to the end, even after the stream is over.
    const rewound = player.mode.kind === "dvr" && !!player.source && !player.recovery.pending && !player.video.ended;
    switch (live.state) {
      case "live":
        this.onLive(live);
        break;
      case "interrupted":
        if (!player.moving()) player.enter("interrupted");
        break;
      case "waiting":
        if (!rewound) player.finish("waiting");
        break;
      case "ended":
        if (!rewound && !player.moving()) player.finish(); // otherwise the element reports the end of the last second
        break;
      case "replay":
        this.onReplay(live);
        break;
    }
    this.updateSocket(live, wasLive);
    player.changed();
  }

  private onLive(live: Live): void {
    const { player } = this;
    const { source, opening, mode } = player;
    if (!(source || opening) || mode.kind === "replay" || (source?.way === "mesh" && !live.mesh)) {
      player.wanted ||= this.resumes;
      this.resumes = false;
      player.open({ kind: "live" });
      return;
    }
    player.report({ type: "confirmed" });
  }

  private onReplay(live: Live): void {
    const { player } = this;
    const { source, mode, phase } = player;
    if (live.mediaMissing && phase !== "playing") {
      if (source && mode.kind === "replay") player.from = player.video.currentTime || mode.start;
      player.finish("missing");
    } else if (mode.kind === "replay") {
      if (source) player.report({ type: "confirmed" });
      else if (!player.opening) player.open(mode);
    } else if (mode.kind === "dvr" && source) {
      // Continue at the same distance from the end.
      player.open({ kind: "replay", start: Math.max(0, (live.duration ?? 0) - (player.rewind.behind() ?? 0)) });
    } else if (source || phase === "ended") {
      if (source && player.moving()) return; // the last second is still playing
      player.close();
      this.resumes = player.wanted;
      player.wanted = false;
      player.enter("offered");
    } else if (phase !== "offered" || player.wanted) {
      player.open({ kind: "replay", start: player.from });
      player.from = 0;
    }
  }

  private failed(failure: unknown): void {
    const { player } = this;
    this.channel.stopWaiting();
    if (failed(failure, 404)) player.finish("gone");
    else if (failure instanceof Shut) player.finish(failure.barrier);
    else player.report({ type: "unanswered" });
  }
}
