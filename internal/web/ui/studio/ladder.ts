// The panel that adds lower qualities to a stream by transcoding.
import type { SettingOf } from "../api/types.ts";
import { el, refill } from "../dom.ts";
import { say } from "../i18n.ts";
import { type Context, describeJob, type JobStatus, type Panel, showState, text } from "./panel.ts";
import "../words/ladder.ts";
import { settingPanel } from "./setting-panel.ts";

type Ladder = SettingOf<"getLadderSetting">;

const usualSizes = [720, 480, 360, 240];

function describeRung(job: JobStatus): Node {
  const badge = el("span");
  showState(badge, job.state);
  if (job.state === "waiting") say(badge, "panel.ladder.waiting");
  return el("div", {}, el("p", {}, el("strong", {}, job.part), " ", badge), ...describeJob("ladder", job));
}

export default function ladderPanel(context: Context): Panel {
  const choices = el("div");
  const rungs = el("div", { "aria-live": "polite" });
  return settingPanel<Ladder>(context, {
    name: "ladder",
    checks: "qualities",
    title: "panel.ladder.title",
    hint: "panel.ladder.hint",
    fields: [el("fieldset", { class: "choices" }, text("legend", "panel.ladder.sizes"), choices), rungs],
    describe: (value) => value?.sizes.map((size) => `${size}p`).join(", "),
    applies: () => !choices.closest(".audio-only"),
    redraws: true,
    fill: (value) => {
      const sizes = [...new Set([...usualSizes, ...(value?.sizes ?? [])])].sort((a, b) => b - a);
      choices.replaceChildren(
        ...sizes.map((size) => {
          const box = el("input", { type: "checkbox", name: "sizes", id: `ladder-${size}`, value: String(size) });
          box.checked = value?.sizes.includes(size) ?? false;
          return el("div", { class: "check" }, box, el("label", { for: box.id }, `${size}p`));
        }),
      );
    },
    read: () => {
      const sizes = [...choices.querySelectorAll<HTMLInputElement>("input:checked")].map((box) => Number(box.value));
      return sizes.length > 0 ? { sizes } : null;
    },
    status: ({ status }) => {
      rungs.hidden = status.length === 0;
      const largestFirst = [...status].sort((a, b) => Number.parseInt(b.part, 10) - Number.parseInt(a.part, 10));
      refill(rungs, status, () => largestFirst.map(describeRung));
    },
  });
}
