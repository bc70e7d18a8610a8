import type { Talk } from "../api/talks.ts";
import { t, time } from "../i18n.ts";
import "../words/talkedit.ts";

/** Tells a talk apart from similar ones in a line of text. */
export function nameTalk({ title, speakers, start }: Pick<Talk, "title" | "speakers" | "start">, room = ""): string {
  const details = [speakers, room, time(new Date(start))].filter(Boolean).join(", ");
  return t("talkedit.named", { title, details });
}
