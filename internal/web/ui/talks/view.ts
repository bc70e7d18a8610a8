// Elements that the studio and the watch page share.
import type { TalkSummary } from "../api/lives.ts";
import type { Program, Talk } from "../api/talks.ts";
import { el } from "../dom.ts";
import { dateLocale, day, time } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/talks.ts";

export const startOf = (talk: TalkSummary) =>
  new Date(talk.start).toLocaleTimeString(dateLocale(), { timeStyle: "short" });

/** Reports whether a talk's speaker has refused a recording. */
export const isRefused = (talk: Pick<TalkSummary, "doNotRecord" | "break">) => talk.doNotRecord && !talk.break;

/** Returns a copy of a program in which each break says that it is one. It is for display, and cannot be saved. */
export function withBreaks(program: Program): Program {
  const { talks, now, next, breaks } = program;
  const mark = (talk: Talk) => ({ ...talk, break: breaks.includes(talk.id) });
  return { ...program, talks: talks.map(mark), now: now && mark(now), next: next && mark(next) };
}

export function describeTalk(talk: TalkSummary, start = startOf(talk)): HTMLElement {
  return el(
    "div",
    { class: "talk" },
    el("strong", { dir: "auto" }, talk.title),
    el("span", { class: "hint" }, [start, talk.speakers].filter(Boolean).join(" · ")),
    isRefused(talk) && text("span", "talks.unrecorded", { class: "badge" }),
  );
}

export function nowAndNext(now: Node | null, next: TalkSummary | null): HTMLElement[] {
  const entry = (name: "now" | "next", content: Node | null) =>
    content ? [el("div", { class: `talk-${name}` }, text("dt", `talks.${name}`), el("dd", {}, content))] : [];
  return [...entry("now", now), ...entry("next", next && describeTalk(next, time(new Date(next.start))))];
}

/** Returns a heading and a list for each day. */
export function listByDay(talks: Talk[], current: Talk | null, actions: (talk: Talk) => Node[]): HTMLElement[] {
  const days = new Map<string, HTMLElement>();
  for (const talk of talks) {
    const name = day(new Date(talk.start));
    const list = days.get(name) ?? el("ol", { class: "talk-list" });
    list.append(el("li", { "aria-current": talk.id === current?.id && "true" }, describeTalk(talk), ...actions(talk)));
    days.set(name, list);
  }
  return [...days].flatMap(([name, list]) => [el("h3", { class: "talk-day" }, name), list]);
}
