// One node's version, and the progress or outcome of its update.
import type { UpdateNode, Updates } from "../api/updates.ts";
import { words } from "../buttons.ts";
import { el, refill } from "../dom.ts";
import { type Key, t, time } from "../i18n.ts";
import type { Kept } from "../keyed.ts";
import { isUpdating, stageOf } from "./stage.ts";
import { errorText, nodeName, setText, toFailure } from "./text.ts";

export function nodeCard(id: string, updates: () => Updates): Kept<UpdateNode> {
  const heading = el("h3", { class: "node-name" });
  const stageText = el("p", { class: "update-stage" });
  const progress = el("progress", { class: "progress", max: "100" });
  const error = el("p", { class: "notice" });
  const figures = el("dl", { class: "figures" });
  const last = el("p", { class: "hint" });
  return {
    node: el("li", { class: "sheet node-card", "data-node": id }, heading, stageText, progress, error, figures, last),
    update: (n) => {
      const name = nodeName(updates(), n);
      const stage = stageOf(n, updates().rollout);
      setText(heading, name);
      setText(stageText, t(`updates.stage.${stage.name}`));
      stageText.setAttribute("data-stage", stage.name);
      progress.hidden = stage.percent === undefined;
      progress.value = stage.percent ?? 0;
      progress.setAttribute("aria-label", t("updates.node.progress", { name }));
      error.hidden = !stage.error;
      setText(error, stage.error ? errorText(toFailure(stage.error)) : "");
      const rows: [Key, string][] = [
        ["updates.node.version", n.version],
        ["updates.board", n.board],
        ["updates.node.slot", n.slot],
      ];
      figures.hidden = n.status !== "ready";
      refill(figures, rows, () => rows.map(([key, value]) => el("div", {}, words("dt", key), el("dd", {}, value))));
      last.hidden = !n.last || isUpdating(n);
      if (n.last) setText(last, t("updates.node.last", { version: n.last.version, time: time(new Date(n.last.time)) }));
    },
  };
}
