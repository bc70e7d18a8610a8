// The list of parts and gaps, and the program with what became of each talk.
import type { Privacy } from "../api/lives.ts";
import type { PlannedTalk } from "../api/timeline.ts";
import { privacyWords } from "../choices.ts";
import { el, find, refill } from "../dom.ts";
import { figures } from "../duration.ts";
import { type Key, language, time } from "../i18n.ts";
import { markBadge } from "../review/mark.ts";
import { text } from "../studio/text.ts";
import "../words/talks.ts";
import type { Draft } from "./draft.ts";
import { type Gap, gapsOf } from "./gaps.ts";
import { kindOf, minuteOf, rangeOf, titleOf } from "./labels.ts";
import { contains, dayOf, recordedIn } from "./periods.ts";
import type { Piece } from "./pieces.ts";

const badge = (key: Key, tone = "") => text("span", key, { class: `badge ${tone}` });

export function drawParts(draft: Draft): void {
  const list = find("#parts");
  const { parts, talks } = draft.timeline;
  const gaps = gapsOf(draft.timeline);
  const focused = document.activeElement;
  refill(list, [draft.pieces, parts, gaps, talks, language()], () =>
    draft.pieces.flatMap((piece, i) => {
      const untilNext = { start: piece.start, end: draft.pieces[i + 1]?.start ?? piece.end };
      const following = gaps.filter((gap) => contains(untilNext, gap.start));
      return [partRow(draft, piece, i), ...following.map(gapRow)];
    }),
  );
  if (focused && !focused.isConnected) document.getElementById(focused.id)?.focus();
  const selected = document.getElementById(`part-${draft.index}`);
  if (!selected || selected.hasAttribute("aria-current")) return;
  list.querySelector("[aria-current]")?.removeAttribute("aria-current");
  selected.setAttribute("aria-current", "true");
}

function partRow(draft: Draft, piece: Piece, index: number): HTMLElement {
  const button = el(
    "button",
    { id: `part-${index}`, type: "button", "data-kind": kindOf(draft, piece) },
    el("strong", { dir: "auto" }, titleOf(draft, piece)),
    el(
      "span",
      { class: "facts" },
      el("span", {}, rangeOf(piece)),
      el("span", {}, figures(recordedIn(draft.partsIn(piece), piece) / 1000)),
      ...badgesOf(draft, piece),
    ),
  );
  button.addEventListener("click", () => {
    draft.select(index);
    find("#timeline-screen").scrollIntoView({ block: "nearest" });
  });
  return el("li", {}, button);
}

function badgesOf(draft: Draft, piece: Piece): (HTMLElement | false)[] {
  const part = draft.partOf(piece);
  const refused = draft.talkOf(piece.talk)?.doNotRecord === true && badge("timeline.refused", "bad");
  if (!part) return [badge("timeline.pending", "warn"), refused];
  if (part.locked === "recording") return [badge("timeline.recording", "live")];
  return [
    badge(privacyWords[part.privacy as Privacy]),
    Boolean(part.trim) && badge("timeline.trimmed"),
    ...(refused ? [refused] : markBadge(part)),
  ];
}

function gapRow(gap: Gap): HTMLElement {
  return el("li", { class: "part-gap" }, text("span", gap.label), el("span", {}, rangeOf(gap)));
}

/** Lists the talks of the days that the page shows, or all of them if the recording's clock matches none. */
export function drawProgram(draft: Draft): void {
  const { pieces, timeline } = draft;
  const days = new Set(pieces.flatMap((piece) => [dayOf(piece.start), dayOf(piece.end - 1)]));
  const isShown = (talk: PlannedTalk) =>
    days.has(dayOf(Date.parse(talk.start))) || pieces.some((piece) => piece.talk === talk.id);
  const ofDays = timeline.talks.filter(isShown);
  const talks = ofDays.length > 0 ? ofDays : timeline.talks;
  const format = ofDays.length > 0 ? minuteOf : (start: number) => time(new Date(start));
  find("#program").hidden = talks.length === 0;
  refill(find("#program-talks"), [talks, pieces.map((piece) => piece.talk), language()], () =>
    talks.map((talk) => {
      const hasPart = pieces.some((piece) => piece.talk === talk.id);
      return el(
        "li",
        { class: talk.break && "hint" },
        el("time", { datetime: talk.start }, format(Date.parse(talk.start))),
        el("span", { dir: "auto" }, [talk.title, talk.speakers].filter(Boolean).join(" · ")),
        talk.doNotRecord && badge("timeline.refused", "bad"),
        !hasPart && !talk.break && !talk.doNotRecord && badge("timeline.noPart", "warn"),
      );
    }),
  );
}
