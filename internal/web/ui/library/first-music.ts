// Puts a new station on the air with its first upload.
import { call, path } from "../api/call.ts";
import { getPlaylistsOf } from "../api/playlists.ts";
import type { Me } from "../api/session.ts";
import { getTracks } from "../api/tracks.ts";
import type { Reply } from "../api/types.ts";
import { getMaking } from "../api/uploads.ts";
import { defaultZone } from "../calendar/zone.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { say } from "../i18n.ts";
import "../words/library.ts";

const pollInterval = 1000; // ms
const maxSlotName = 100;

/** Reports whether a station is off the air, and has no schedule or fallback that this would replace. */
async function isUnused(api: string): Promise<boolean> {
  const [schedule, { source, upNext }] = await Promise.all([
    call<{ value: unknown }>("GET", `${api}/schedule`),
    call<Reply<"getOnAir">>("GET", `${api}/on-air`),
  ]);
  return !schedule.value && source === "none" && upNext.length === 0;
}

export class FirstMusic {
  private readonly choice = find<HTMLInputElement>("#upload-air");
  private api = "";
  private attempts = Promise.resolve();

  constructor(private readonly me: Me) {}

  get wanted(): boolean {
    return this.choice.checked;
  }

  /** Shows the checkbox. It starts checked for an empty library, and after the station's own prompt. */
  async offer(): Promise<void> {
    const stations = this.me.stations ?? [];
    const named = stations.find(({ uuid }) => uuid === new URLSearchParams(location.search).get("station"));
    const station = named ?? (stations.length === 1 ? stations[0] : undefined);
    if (!station) return;
    this.api = path`/api/v1/shoal/lives/${station.uuid}`;
    if (!(await isUnused(this.api))) return;
    this.choice.checked = named !== undefined || (await getTracks({ count: 0 })).total === 0;
    say(find("#upload-air-label"), "library.air", { name: station.name });
    find<HTMLAnchorElement>("#aired a").href = path`/w/${station.uuid}`;
    find("#upload-air-row").hidden = false;
  }

  /** Schedules the playlist if one of its tracks is ready. It can be called repeatedly. */
  start(name: string): Promise<void> {
    this.attempts = this.attempts
      .then(() => this.schedule(name))
      .catch((error: unknown) => showFailure(find("#air-failure"), error, () => void this.start(name)));
    return this.attempts;
  }

  /** Waits for the first usable upload, so that the page is not closed before the station has started. */
  async startWhenReady(name: string, uploads: Iterable<string | undefined>, stop: AbortSignal): Promise<void> {
    for (const uuid of uploads) {
      while (uuid && this.wanted && !stop.aborted) {
        const progress = await getMaking(uuid).catch(reportOutage);
        if (!progress || progress.stage === "made" || progress.stage === "failed") break;
        await new Promise((resolve) => setTimeout(resolve, pollInterval));
      }
      if (stop.aborted) return;
      await this.start(name);
      if (!find("#air-failure").hidden) return;
    }
  }

  private async schedule(name: string): Promise<void> {
    if (!this.wanted) return;
    const playlist = (await getPlaylistsOf(this.me.username)).find((p) => p.displayName === name)?.uuid;
    if (!playlist || (await getTracks({ playlist, count: 0 })).total === 0) return;
    if (await isUnused(this.api)) {
      const allWeek = { days: [1, 2, 3, 4, 5, 6, 7], start: "00:00", end: "00:00" };
      const slots = [{ name: name.slice(0, maxSlotName), playlist, shuffle: true, ...allWeek }];
      const timeZone = await defaultZone(this.api);
      await call("PUT", `${this.api}/schedule`, { json: { timeZone, slots, includePrivate: true } });
      find("#aired").hidden = false;
    }
    showFailure(find("#air-failure"), undefined);
    this.choice.checked = false;
    find("#upload-air-row").hidden = true;
  }
}
