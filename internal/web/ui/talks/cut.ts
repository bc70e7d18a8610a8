// The dialog that moves the cut at the start of a replay.
import { failed } from "../api/call.ts";
import { originalUrl } from "../api/sharing.ts";
import { getCut, moveCut, type TalkReplay } from "../api/talks.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { figures } from "../duration.ts";
import { Mistake, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { row, text } from "../studio/panel.ts";
import "../words/talkedit.ts";
import "../words/trim.ts";

const pollInterval = 1000; // ms

export async function editCut(replay: Pick<TalkReplay, "uuid" | "name">, moved?: () => void): Promise<void> {
  let cut = await getCut(replay.uuid);
  const video = el("video", { controls: true, playsinline: true, preload: "metadata" });
  const slider = el("input", { name: "offset", type: "range", min: "0" });
  const status = el("p", { id: "cut-offset", role: "status" });
  const earlier = text("button", "talkedit.cut.earlier", { id: "cut-earlier", type: "button", class: "button" });
  const later = text("button", "talkedit.cut.later", { id: "cut-later", type: "button", class: "button" });
  const submit = text("button", "talkedit.cut", { type: "submit", class: "button strong" });
  const form = el(
    "form",
    { id: "cut-form", class: "form" },
    el("strong", {}, replay.name),
    video,
    row("talkedit.cut.start", slider, "talkedit.cut.hint"),
    text("p", "trim.copies", { class: "hint" }),
    status,
    el("div", { class: "form-actions" }, earlier, later, submit),
  );
  const offset = () => cut.offsets[slider.valueAsNumber] ?? 0;

  function preview(step = 0): void {
    slider.valueAsNumber += step;
    const ms = offset();
    const key = ms < 0 ? "talkedit.cut.before" : ms > 0 ? "talkedit.cut.after" : "talkedit.cut.same";
    say(status, key, { time: figures(Math.round(Math.abs(ms) / 1000)) });
    slider.setAttribute("aria-valuetext", status.textContent ?? "");
    const url = `${originalUrl(ms < 0 ? cut.previous : replay.uuid)}?v=${cut.version}`;
    if (video.getAttribute("src") !== url) video.src = url;
    video.currentTime = (ms < 0 ? cut.previousDuration + ms : ms) / 1000;
  }

  /** Waits for a running move, and then shows the cut. */
  async function settle(): Promise<void> {
    const disable = (disabled: boolean) => {
      for (const control of [slider, earlier, later]) control.disabled = disabled;
    };
    disable(true);
    try {
      while (cut.state === "moving" && form.isConnected) {
        say(status, "talkedit.cut.moving");
        await new Promise((resolve) => setTimeout(resolve, pollInterval));
        cut = await getCut(replay.uuid).catch((error) =>
          failed(error, 0) || failed(error, 503) ? cut : Promise.reject(error),
        );
      }
    } finally {
      disable(false);
    }
    slider.max = String(cut.offsets.length - 1);
    slider.valueAsNumber = cut.offsets.indexOf(0);
    preview();
  }

  const failure = () =>
    cut.state === "failed" || cut.state === "no_space" ? (`talkedit.cut.${cut.state}` as const) : undefined;
  slider.addEventListener("input", () => preview());
  earlier.addEventListener("click", () => preview(-1));
  later.addEventListener("click", () => preview(1));
  onSubmit(form, {
    done: "form.saved",
    send: async () => {
      if (cut.state !== "moving") cut = await moveCut(replay.uuid, cut.version, offset());
      await settle();
      const key = failure();
      if (key) throw new Mistake(slider, key);
      moved?.();
    },
  });
  openDialog("cut-dialog", { key: "talkedit.cut" }, form);
  await settle();
  const key = failure();
  if (key) say(status, key);
}
