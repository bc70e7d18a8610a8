// The warning that a station publishes the music between its shows.
import { call, path } from "../api/call.ts";
import { store, update } from "../api/revision.ts";
import type { Reply } from "../api/types.ts";
import { el } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { number, say } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/station.ts";
import { actionButton, failureNotice } from "./parts.ts";

type Count = Reply<"publishOnlyShows">;

/** Returns a notice that stays hidden unless the owner has something to decide. */
export function musicWarning(uuid: string, name: string): HTMLElement {
  const api = path`/api/v1/shoal/lives/${uuid}`;
  const getSetting = async () => (await call<Reply<"getStationSetting">>("GET", `${api}/station`)).value;
  const notice = el("div", { class: "notice music-warning", role: "status", hidden: true });
  const failure = failureNotice();
  const earlier = el("p");

  function showCount({ published }: Count): number {
    earlier.hidden = published === 0;
    say(earlier, "station.music.earlier", { n: number(published) });
    return published;
  }

  const fix = actionButton("station.music.fix", "strong", failure, async () => {
    for (let left = 1; left > 0;)
      left = showCount(await call<Count>("POST", `${api}/music-replays/withdraw`, { patience: 60_000 }));
    notice.replaceChildren(text("p", "station.music.fixed"));
    notice.dispatchEvent(new Event("withdrawn"));
  });
  const keep = actionButton("station.music.keep", "", failure, async () => {
    const url = `${api}/station`;
    await update<Reply<"getStationSetting">>(url, ({ value }, revision) =>
      store(url, value && { ...value, publish: "all" }, revision),
    );
    notice.hidden = true;
  });

  async function check(): Promise<void> {
    const setting = await getSetting();
    if (!setting || setting.publish === "all") return;
    keep.hidden = setting.publish === "shows";
    if (showCount(await call<Count>("GET", `${api}/music-replays`)) === 0 && keep.hidden) return;
    const heading = text("strong", keep.hidden ? "station.music.left" : "station.music.warning", {}, { name });
    notice.append(heading, earlier, el("div", { class: "form-actions" }, fix, keep), failure);
    notice.hidden = false;
  }

  check().catch(reportOutage);
  return notice;
}
