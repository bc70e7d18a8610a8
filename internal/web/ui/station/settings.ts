// A station's settings page: the studio's panels that apply to radio.
import { path } from "../api/call.ts";
import { role } from "../api/session.ts";
import { getStudio, type Studio } from "../api/studio.ts";
import controlLink from "../automation/control-link.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { whileSeen } from "../pages/common.ts";
import publishing from "../publishing/live.ts";
import { thumbnailPanel } from "../replay/thumbnail.ts";
import { addSharePanel } from "../sharing/panel.ts";
import { Basics } from "../studio/basics.ts";
import deadAir from "../studio/deadair.ts";
import delay from "../studio/delay.ts";
import fallback from "../studio/fallback.ts";
import { type MakePanel, type Panel, text } from "../studio/panel.ts";
import restream from "../studio/restream.ts";
import rollover from "../studio/rollover.ts";
import { Settings } from "../studio/settings.ts";
import soundOutput from "../studio/soundout.ts";
import { stationPanel } from "../studio/station.ts";
import "../words/event.ts";
import type { Station } from "./parts.ts";

const pollInterval = 2000; // ms

// The keys are the IDs of elements in station.html.
const groups: Record<string, MakePanel[]> = {
  identity: [stationPanel],
  unattended: [fallback, deadAir, controlLink],
  broadcast: [rollover],
  outputs: [restream, soundOutput, publishing, delay],
};

/** Adds its content to the page itself, because some of the panels look their elements up there. */
export async function showSettings({ uuid, studio, me }: Station): Promise<Node[]> {
  const context = { uuid, studio, admin: me.role === role.admin };
  const panels: Panel[] = [];
  find("#content").append(find<HTMLTemplateElement>("#settings-page").content);
  find("#page-actions").append(
    text("a", "video.description", { class: "button", href: path`/my/videos/${uuid}` }),
    text("a", "station.sources", { class: "button", href: path`/studio/${uuid}` }),
  );

  let requests = 0;
  async function refresh(): Promise<void> {
    const request = ++requests;
    const now = await getStudio(uuid);
    if (request === requests) show(now);
  }

  function show(now: Studio): void {
    picture.show(now.live.poster);
    for (const panel of [basics, settings, ...panels]) panel.show?.(now);
  }

  const basics = new Basics(() => refresh().then(() => sharing.refresh()));
  const settings = new Settings(uuid, refresh);
  const picture = thumbnailPanel(uuid, "station.picture", "station.picture.hint", refresh);
  find("#identity").append(picture.element);
  const sharing = addSharePanel(find("#identity"), uuid);
  show(studio);
  for (const [id, makers] of Object.entries(groups)) {
    const created = await Promise.all(makers.map((make) => make(context)));
    const applicable = created.filter((panel) => panel !== undefined);
    find(`#${id}`).append(...applicable.map((panel) => panel.element));
    panels.push(...applicable);
  }
  whileSeen(pollInterval, () =>
    refresh().then(
      () => showFailure(find("#failure"), undefined),
      (error: unknown) => showFailure(find("#failure"), error),
    ),
  );
  return [];
}
