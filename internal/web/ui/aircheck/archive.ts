// A station's archive, on its timeline.
import { call, failed, path } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { getVideo } from "../api/videos.ts";
import { find } from "../dom.ts";
import type { RangeCard } from "./range.ts";

/** The period that the timeline shows. It is announced before the archive is. */
let shown: { from: Date; to: Date } | undefined;
let range: RangeCard | undefined;

document.addEventListener("shoal:timeline-day", (event) => {
  shown = (event as CustomEvent<{ from: Date; to: Date }>).detail;
  range?.suggest(shown.from, shown.to);
});

async function isStation(api: string): Promise<boolean> {
  try {
    return Boolean((await call<Reply<"getStationSetting">>("GET", `${api}/station`)).value);
  } catch (error) {
    if (failed(error, 403)) return false; // a moderator does not see the archive
    throw error;
  }
}

/** Shows the archive if the stream is a station. */
export async function showArchive(uuid: string): Promise<void> {
  const api = path`/api/v1/shoal/lives/${uuid}`;
  const stream = await getVideo(uuid);
  if (!stream.isLive || !(await isStation(api))) return;
  const [rangeModule, { keepCard }] = await Promise.all([import("./range.ts"), import("./keep.ts")]);
  range = new rangeModule.RangeCard(`${api}/archive`, stream.name);
  const now = new Date();
  range.suggest(shown?.from ?? new Date(now.getTime() - 3600_000), shown?.to ?? now);
  find("#station-archive").append(range.element, await keepCard(`${api}/archive`));
}
