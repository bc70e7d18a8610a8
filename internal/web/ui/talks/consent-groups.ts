// Lists the talks whose consent is unclear, so that one answer can cover all with the same remark.
import type { Talk } from "../api/talks.ts";
import { el } from "../dom.ts";
import { number, t } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/talkedit.ts";
import { nameTalk } from "./name.ts";

export interface UnclearTalk extends Pick<Talk, "title" | "speakers" | "start"> {
  /** Its ID. */
  talk: string;
  room?: string;
  remark: string;
}

/** Returns the control that answers for some talks. The name tells it from the other controls. */
type DrawAnswer = (talks: UnclearTalk[], name: string) => HTMLElement;

export function drawConsentGroups(all: UnclearTalk[], drawAnswer: DrawAnswer): HTMLElement {
  const groups = new Map<string, UnclearTalk[]>();
  for (const talk of all) groups.set(talk.remark, [...(groups.get(talk.remark) ?? []), talk]);

  function drawItem(talks: UnclearTalk[], remark: string): HTMLElement {
    const [first] = talks;
    const isSingle = first && talks.length === 1;
    const name = isSingle ? nameTalk(first, first.room) : t("talkedit.consent.group", { n: number(talks.length) });
    const label = el("div", {}, el("span", { dir: "auto" }, name), remark && el("strong", { dir: "auto" }, remark));
    const item = el("li", {}, label, drawAnswer(talks, [name, remark].filter(Boolean).join(": ")));
    if (isSingle) return item;
    const list = el("ul", { class: "consent-list" }, ...talks.map((talk) => drawItem([talk], "")));
    item.append(el("details", { "data-remark": remark }, text("summary", "talkedit.consent.each"), list));
    return item;
  }

  return el("ul", { class: "consent-list" }, ...[...groups].map(([remark, talks]) => drawItem(talks, remark)));
}
