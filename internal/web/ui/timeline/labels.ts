// What the strip, the list and the editor say about a piece.
import { privacy } from "../api/lives.ts";
import { clock, dateLocale, t } from "../i18n.ts";
import "../words/timeline.ts";
import type { Draft } from "./draft.ts";
import type { Period } from "./periods.ts";
import type { Piece } from "./pieces.ts";

export const minuteOf = (time: number) => new Date(time).toLocaleTimeString(dateLocale(), { timeStyle: "short" });

export const secondOf = (time: number) => clock(new Date(time));

export const rangeOf = ({ start, end }: Period) => `${secondOf(start)} – ${secondOf(end)}`;

export function titleOf(draft: Draft, piece: Piece): string {
  const stored = draft.partOf(piece);
  if (stored?.title) return stored.title;
  const source = draft.partsIn(piece).find((part) => part.talk === piece.talk);
  if (piece.talk) return source?.title ?? draft.talkOf(piece.talk)?.title ?? t("timeline.untitled");
  return t(draft.timeline.talks.length > 0 ? "timeline.between" : "timeline.untitled");
}

/** Chooses a piece's colour. */
export function kindOf(draft: Draft, piece: Piece): "talk" | "refused" | "other" {
  const talk = draft.talkOf(piece.talk);
  if (talk?.doNotRecord) return "refused";
  if (piece.talk) return talk?.break ? "other" : "talk";
  return (draft.partOf(piece)?.privacy ?? privacy.private) === privacy.private ? "other" : "talk";
}
