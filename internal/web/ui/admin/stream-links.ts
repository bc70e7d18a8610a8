import { call, path } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { getAll, getMyVideos, stateOf } from "../api/videos.ts";
import { words } from "../buttons.ts";
import { el, find } from "../dom.ts";
import { showFilled } from "../form.ts";
import { number, t } from "../i18n.ts";
import { summarize } from "./summary.ts";

/** Lists the user's streams, says which of them use a setting, and links to its panel in each studio. */
export function showStreamLinks(setting: "control" | "restream"): void {
  const selector = `#${setting}-streams`;
  const list = find(selector);
  void showFilled(list, async () => {
    const streams = await getAll((range) => getMyVideos({ ...range, isLive: true }));
    const rows: HTMLElement[] = [];
    let used = 0;
    for (const { uuid, name } of streams.filter((stream) => stateOf(stream) !== "ended")) {
      const { value } = await call<Reply<"getControlSetting" | "getRestreamSetting">>(
        "GET",
        path`/api/v1/shoal/lives/${uuid}/${setting}`,
      );
      if (value) used++;
      const link = el("a", { href: path`/studio/${uuid}#panel-${setting}` }, name);
      rows.push(el("li", {}, link, words("span", value ? "summary.set" : "summary.none", {}, "hint")));
    }
    list.replaceChildren(...rows);
    summarize(selector, () => [used > 0 && t("summary.streams", { n: number(used) })]);
  });
}
