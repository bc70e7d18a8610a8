// One limit on the audience in the studio: its size, the places left, the people refused, and how to lift it.
import type { Reply } from "../api/types.ts";
import { el } from "../dom.ts";
import { bitRate, count, type Key, number, plural, say } from "../i18n.ts";

export type NodeLimits = Reply<"listAudienceLimits">["nodes"][number];
export type Limit = NodeLimits["limits"][number];

export interface RowContext {
  admin: boolean;
  isOnAir: boolean;
  /** The stream's average, in bit/s. */
  streamRate: number;
}

/** Encoders overshoot their setting a little, and the container adds to it. */
const bitRateTolerance = 1.1;

let rowCount = 0;

/** Its elements stay in place when the figures change, so that the button keeps the focus. */
export class LimitRow {
  readonly root = el("li");
  private readonly title = el("strong", { id: `limit-title-${++rowCount}` });
  private readonly server = el("span");
  private readonly places = el("span", { class: "limit-places" });
  private readonly refused = el("span", { class: "limit-refused" });
  private readonly slowed = el("span", { class: "limit-slowed" });
  private readonly warning = el("p", { class: "limit-warning" });
  private readonly advice = el("p", { class: "hint limit-advice" });

  constructor(private readonly lift: HTMLButtonElement) {
    lift.setAttribute("aria-describedby", this.title.id);
    const figures = el("p", { class: "limit-figures" }, this.title, this.server, this.places, this.refused);
    figures.append(this.slowed);
    this.root.append(el("div", {}, figures, this.warning, this.advice), lift);
  }

  show(limit: Limit, node: NodeLimits, context: RowContext): void {
    this.root.setAttribute("data-kind", limit.kind);
    this.showTitle(limit);
    this.server.hidden = node.name === "";
    say(this.server, "room.limits.server", { name: node.name });
    this.showPlaces(limit);
    if (limit.refused === 0) say(this.refused, "room.limits.refused.none");
    else count(this.refused, "room.limits.refused", limit.refused);
    this.slowed.hidden = !limit.slowed;
    count(this.slowed, "room.limits.slowed", limit.slowed ?? 0);

    this.warning.hidden = limit.kind !== "hall" || context.streamRate <= bitRateTolerance * limit.bitRate;
    say(this.warning, "room.limits.bitrate", { rate: bitRate(context.streamRate), checked: bitRate(limit.bitRate) });

    const advice = adviceFor(limit, node, context.admin);
    this.advice.hidden = !advice;
    if (advice) say(this.advice, advice);
    const needsBroadcast = limit.kind === "measured" && !context.isOnAir;
    this.lift.hidden = limit.state !== "active" || !!advice || needsBroadcast;
  }

  private showTitle({ kind, bitRate: limit, phones = 0 }: Limit): void {
    const rate = bitRate(limit);
    if (kind === "hall") say(this.title, plural("room.limits.hall", phones), { n: number(phones), rate });
    else if (kind === "measured" && limit > 0) say(this.title, "room.limits.measured.rate", { rate });
    else say(this.title, `room.limits.${kind}`, { rate });
  }

  private showPlaces({ state, placesLeft }: Limit): void {
    this.places.hidden = state === "active" && placesLeft === undefined;
    this.places.classList.toggle("alarming", placesLeft === 0);
    if (state !== "active") say(this.places, `room.limits.${state}`);
    else if (placesLeft) count(this.places, "room.limits.places", placesLeft);
    else say(this.places, "room.limits.places.none");
  }
}

/** Returns what to do about a limit that the user cannot lift here. */
function adviceFor({ kind, state }: Limit, node: NodeLimits, admin: boolean): Key | undefined {
  if (kind === "memory") return "room.limits.memory.advice";
  if (state !== "active") return undefined;
  if (kind === "uplink" && node.uplinkConfigured) return "room.limits.configured";
  return admin ? undefined : "room.limits.admin";
}
