// The panel with the configuration that makes OBS send several qualities.
import { copyButton } from "../clipboard.ts";
import { el } from "../dom.ts";
import { say } from "../i18n.ts";
import { configOverride, type Encoder, encoders, qualitySets, totalBitRate } from "./obs-config.ts";
import { frame, type Panel, row, text } from "./panel.ts";
import "../words/ladder.ts";

export default function obsPanel(): Panel {
  const qualities = el(
    "select",
    { id: "obs-qualities" },
    ...qualitySets.map((heights) => el("option", {}, heights.map((height) => `${height}p`).join(" + "))),
  );
  const encoder = el(
    "select",
    { id: "obs-encoder" },
    ...Object.entries(encoders).map(([value, { name }]) =>
      value === "obs_x264" ? text("option", "panel.obs.software", { value }) : el("option", { value }, name),
    ),
  );
  const upload = el("p", { class: "hint", role: "status" });
  const config = el("textarea", { id: "obs-config", rows: "3", readonly: true, spellcheck: "false" });

  function draw(): void {
    const heights = qualitySets[qualities.selectedIndex] ?? qualitySets[0];
    config.value = configOverride(encoder.value as Encoder, heights);
    say(upload, "panel.obs.upload", { rate: String(Math.ceil(totalBitRate(heights) / 1000)) });
  }
  qualities.addEventListener("change", draw);
  encoder.addEventListener("change", draw);
  draw();

  const steps = (["panel.obs.step.1", "panel.obs.step.2", "panel.obs.step.3"] as const).map((key) => text("li", key));
  const { element, state } = frame(
    "obs",
    "panel.obs.title",
    text("p", "panel.obs.hint", { class: "hint" }),
    el(
      "div",
      { class: "form" },
      row("panel.obs.qualities", qualities),
      upload,
      row("panel.obs.encoder", encoder),
      row("panel.obs.config", config),
      copyButton(() => config.value, "copy.button", "panel.obs.config"),
    ),
    el("ol", { class: "steps" }, ...steps),
    text("p", "panel.obs.missing", { class: "hint" }),
  );
  say(state, "panel.obs.state");
  element.classList.add("video-only");
  return { element };
}
