// The card of a live or of a replay.
import type { Live } from "./api/lives.ts";
import { type Pictured, picture } from "./card-picture.ts";
import { shortTitle } from "./dated-title.ts";
import { el, find, refill } from "./dom.ts";
import { figures } from "./duration.ts";
import { face } from "./face.ts";
import { count, language, say } from "./i18n.ts";
import { icon } from "./icons.ts";
import { keyed, type Kept } from "./keyed.ts";
import { nextTalk, stateName } from "./rooms/state.ts";
import { describeTalk, nowAndNext } from "./talks/view.ts";
import { sayWhen } from "./when.ts";
import "./words/site.ts";

export type Shown = Pick<Live, "uuid" | "name" | "state" | "startedAt"> & Partial<Live> & Pick<Pictured, "artwork"> & { href?: string };

/** @returns shows cards in a list. Those that stay keep their links, and so the focus. */
export function cards(list: HTMLElement): (lives: Shown[]) => void {
  return keyed(list, (live) => live.href ?? live.uuid, card);
}

function card({ uuid, href }: Shown): Kept<Shown> {
  const seen = el("span", { class: "card-picture" });
  const text = el("span", { class: "card-text" });
  const talks = el("dl", { class: "talk-current" });
  const go = el("span", { class: "button strong card-go", "aria-hidden": "true" }, icon("play"), el("span"));
  const link = el("a", { href: href ?? `/w/${encodeURIComponent(uuid)}`, rel: href && "noreferrer", "data-uuid": uuid }, seen, text, talks, go);
  return {
    node: el("li", {}, link),
    update: (live) => {
      const { startedAt, endedAt, scheduledAt, duration, poster, host, viewers, views, talk, lineup } = live;
      const name = shortTitle(live);
      const state = stateName(live);
      link.className = `card ${live.state}`;
      refill(seen, [name, poster, state, duration, live.mediaMissing], () => [picture({ ...live, name }), badge(live)]);
      refill(text, [name, state, startedAt, endedAt, scheduledAt, live.channel, host, viewers, views, talk, live.datedTitle, isAudio(live), language()], () => {
        const speakers = talk?.speakers ? el("span", { class: "card-speakers", dir: "auto" }, talk.speakers) : undefined;
        return [el("span", { class: "card-name", dir: "auto" }, name), speakers ?? channel(live), facts(live)].filter((n) => n !== undefined);
      });
      const now = lineup?.now;
      const next = nextTalk(live, lineup?.next);
      refill(talks, [now, next, language()], () => nowAndNext(now ? describeTalk(now) : null, next));
      say(find("span", go), isAudio(live) ? "card.listen" : "card.watch");
    },
  };
}

/** Whose it is, and where, if that is elsewhere. */
function channel({ channel, host }: Shown): HTMLElement | undefined {
  const words = [channel?.displayName, host].filter(Boolean).join(" · ");
  return words ? el("span", { class: "card-channel" }, channel && face(channel), el("span", {}, words)) : undefined;
}

export function badge(live: Pick<Live, "state"> & Partial<Live>): HTMLElement {
  const node = el("span", { class: `badge ${live.mediaMissing ? "warn" : live.state}` });
  if (live.mediaMissing) say(node, "state.missing");
  else if (live.state === "replay" && live.duration) node.textContent = figures(live.duration);
  else say(node, `state.${stateName(live)}`);
  return node;
}

function facts(live: Shown): HTMLElement {
  const when = el("span");
  sayWhen(when, live);
  const room = live.talk?.room && el("span", {}, live.talk.room);
  return el("span", { class: "card-facts" }, room, when, audience(live), audioOnly(live));
}

function isAudio(live: Shown): boolean {
  return !!live.audioCodec && !live.videoCodec;
}

function audience(live: Shown): HTMLElement | undefined {
  const node = el("span");
  if (live.state === "replay") {
    if (!live.views) return undefined;
    count(node, "views", live.views);
    return node;
  }
  if (live.state !== "live" || !live.viewers) return undefined;
  count(node, isAudio(live) ? "listeners" : "viewers", live.viewers);
  return node;
}

function audioOnly(live: Shown): HTMLElement | undefined {
  if (live.state !== "live" || !isAudio(live)) return undefined;
  const node = el("span");
  say(node, "card.audio");
  return node;
}
