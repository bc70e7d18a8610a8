// The studio's feature panels. Each is loaded on demand, and except for When only for users who hold the stream key.
import type { Studio } from "../api/studio.ts";
import { find } from "../dom.ts";
import { reportFailure } from "../failure-notice.ts";
import type { Dock } from "./dock.ts";
import type { Context, MakePanel, Panel } from "./panel.ts";
import type { Source, Sources } from "./sources.ts";

type Load = () => Promise<{ default: MakePanel }>;

const sources: [Source, Load][] = [
  ["browser", () => import("./browser.ts")],
  ["pull", () => import("./pull.ts")],
  ["capture", () => import("./capture.ts")],
];

// The keys are the IDs of elements in live.html.
const groups: Record<string, Load[]> = {
  outputs: [
    () => import("../publishing/live.ts"),
    () => import("./restream.ts"),
    () => import("./soundout.ts"),
    () => import("./delay.ts"),
    () => import("./ladder.ts"),
    () => import("./obs.ts"),
  ],
  languages: [() => import("./captions.ts"), () => import("./languages.ts")],
  station: [() => import("./station.ts")],
  talks: [() => import("./talks.ts")],
  "stream-settings": [
    () => import("./fallback.ts"),
    () => import("./deadair.ts"),
    () => import("./rollover.ts"),
    () => import("../automation/control-link.ts"),
  ],
};

/** A panel that fails to load must not hide the others. */
function make(load: Load, context: Context): Promise<Panel | undefined> {
  return load()
    .then((module) => module.default(context))
    .catch(reportFailure);
}

export class Panels {
  private station: Panel | undefined;
  private when: Promise<Panel | undefined> | undefined;
  private panels: Promise<Panel[]> | undefined;

  constructor(
    private readonly admin: boolean,
    private readonly sources: Sources,
    private readonly dock: Dock,
  ) {}

  async show(studio: Studio): Promise<void> {
    if (studio.state !== "replay") this.when ??= this.loadWhen(studio);
    void this.when?.then((panel) => panel?.show?.(studio));
    if (studio.streamKey !== "" && studio.state !== "replay") this.panels ??= this.load(studio);
    this.dock.offer("talks", this.panels !== undefined && !this.station?.active?.());
    for (const panel of (await this.panels) ?? []) panel.show?.(studio);
    this.dock.offer("station", find("#station").childElementCount > 0);
  }

  private async loadWhen(studio: Studio): Promise<Panel | undefined> {
    const panel = await make(() => import("../calendar/panel.ts"), {
      uuid: studio.live.uuid,
      admin: this.admin,
      studio,
    });
    if (panel) find("#basics").after(panel.element);
    return panel;
  }

  private async load(studio: Studio): Promise<Panel[]> {
    const context = { uuid: studio.live.uuid, admin: this.admin, studio };
    find("#reach-home").hidden = !this.admin;
    const grouped = Object.entries(groups).map(async ([id, loads]) => {
      const panels = (await Promise.all(loads.map((load) => make(load, context)))).filter((p) => p !== undefined);
      find(`#${id}`).append(...panels.map((panel) => panel.element));
      find(`#${id}`).hidden = find(`#${id}`).childElementCount === 0;
      if (id === "station") this.station = panels[0];
      if (id === "station" && panels.length > 0 && location.hash === "#station") this.dock.select(id);
      return panels;
    });
    const panels = await Promise.all([this.loadSources(context), ...grouped]);
    await this.when;
    if (location.hash.startsWith("#panel-")) this.dock.followFragment();
    return panels.flat();
  }

  private async loadSources(context: Context): Promise<Panel[]> {
    const panels = await Promise.all(sources.map(([, load]) => make(load, context)));
    for (const [i, [source]] of sources.entries()) {
      const panel = panels[i];
      if (panel) this.sources.add(source, panel);
    }
    this.sources.finishLoading();
    return panels.filter((panel) => panel !== undefined);
  }
}
