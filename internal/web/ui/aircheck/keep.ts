// The card that sets how many days of its output a station keeps, and says how many fit.
import { call } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { el } from "../dom.ts";
import { namedControls } from "../edit/named-controls.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { onSubmit } from "../form.ts";
import { bytes, number } from "../i18n.ts";
import { card } from "../station/parts.ts";
import { row, text } from "../studio/panel.ts";
import "../words/aircheck.ts";

type Space = Reply<"getArchiveSpace">;

function describe({ days, fitDays, limit, bytesPerDay, savesReplays }: Space): HTMLElement[] {
  if (!savesReplays) return [text("p", "aircheck.keep.off", { class: "notice" })];
  const rate = text("p", "aircheck.keep.rate", {}, { size: bytes(bytesPerDay) });
  if (!limit) return [rate];
  const fit = text("p", `aircheck.keep.fit.${limit}`, {}, { n: number(fitDays) });
  if (days <= fitDays) return [rate, fit];
  return [rate, fit, text("p", "aircheck.keep.short", { class: "notice" })];
}

/** @param api the path of the archive's setting */
export async function keepCard(api: string): Promise<HTMLElement> {
  const load = () => call<Space>("GET", `${api}/space`);
  let space = await load();
  const days = el("input", {
    id: "archive-days",
    name: "days",
    type: "number",
    min: "1",
    max: "3650",
    inputmode: "numeric",
  });
  const forecast = el("div", { id: "archive-forecast", role: "status" });
  const draw = () => forecast.replaceChildren(...describe(space));
  const save = text("button", "form.save", { type: "submit", class: "button" });
  const form = el(
    "form",
    { class: "form" },
    row("aircheck.keep.days", days, "aircheck.keep.hint"),
    el("div", { class: "form-actions" }, save),
  );
  const shared = new SharedForm<{ value: { days: number } | null }, { days: string }>(form, {
    url: api,
    ...namedControls(form, ["days"]),
    pick: ({ value }) => ({ days: String(value?.days || "") }),
    show: ({ value }) => {
      space.days = value?.days ?? 0;
    },
    body: (value) => (Number(value.days) > 0 ? { days: Number(value.days) } : null),
  });
  shared.startWith({ value: space });
  onSubmit(form, {
    send: async () => {
      await shared.save();
      space = await load();
      draw();
      return "form.saved";
    },
  });
  draw();
  document.addEventListener("shoal:language", draw);
  return card("archive-keep", "aircheck.keep", forecast, form);
}
