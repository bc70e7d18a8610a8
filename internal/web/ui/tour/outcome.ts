// Reports what happened after the visitor stopped a server.
import { el } from "../dom.ts";
import { type Key, number, say } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import { PauseMeter } from "./pauses.ts";

// Both are in s.
/** How long the video must play on beyond what the player may have buffered before the move. */
const settleMargin = 2;
/** For a player that cannot measure its latency. */
const assumedLatency = 6;

/** The numbers of the running servers that the encoder and this page's player use. */
export interface Roles {
  encoder: number | undefined;
  player: number | undefined;
}

interface Trial {
  server: number;
  began: number;
  before: Roles;
  /** Since when both roles have been filled, by the same servers. */
  steadySince: number | undefined;
}

function sentence(key: Key, n = ""): HTMLElement {
  const node = el("span");
  say(node, key, { n });
  return node;
}

export class Outcome {
  private readonly meter: PauseMeter;
  private roles: Roles = { encoder: undefined, player: undefined };
  private trial: Trial | undefined;

  constructor(
    private readonly root: HTMLElement,
    private readonly player: Player,
  ) {
    this.meter = new PauseMeter(player);
  }

  /** Stops a server with the given function, and measures the effect unless that fails. */
  async measure(server: number, stop: () => Promise<void>): Promise<void> {
    const trial = { server, began: performance.now(), before: this.roles, steadySince: undefined };
    await stop();
    this.trial = trial;
    this.show(trial, [sentence("tour.outcome.measuring")]);
  }

  /** Takes the current roles, and shows the outcome once they have settled and the picture moves. */
  update(roles: Roles): void {
    const { trial } = this;
    const changed = roles.encoder !== this.roles.encoder || roles.player !== this.roles.player;
    this.roles = roles;
    if (!trial) return;
    if (changed || !roles.encoder || !roles.player) {
      trial.steadySince = undefined;
      return;
    }
    trial.steadySince ??= performance.now();
    const steadySeconds = (performance.now() - trial.steadySince) / 1000;
    const latency = this.player.position()?.delay ?? assumedLatency;
    if (steadySeconds < latency + settleMargin || this.meter.stalled) return;
    this.trial = undefined;
    this.show(trial, [...this.describeMoves(trial.before), ...this.describePause(trial.began)]);
  }

  private describeMoves(before: Roles): HTMLElement[] {
    if (!before.encoder || !before.player) return []; // the page did not know where they were
    const moved = (["encoder", "player"] as const).filter((role) => before[role] !== this.roles[role]);
    if (moved.length === 0) return [sentence("tour.outcome.unused")];
    return moved.map((role) => sentence(`tour.outcome.${role}`, String(this.roles[role])));
  }

  private describePause(began: number): HTMLElement[] {
    const pause = this.meter.totalSince(began);
    if (pause === undefined) return [];
    if (pause === 0) return [sentence("tour.outcome.smooth")];
    return [sentence("tour.outcome.paused", number(pause / 1000, 1))];
  }

  private show({ server }: Trial, details: HTMLElement[]): void {
    const stopped = sentence("tour.outcome.stopped", String(server));
    this.root.replaceChildren(stopped, ...details.flatMap((detail) => [" ", detail]));
  }
}
