// The studio's feature panels. Each is loaded on demand, and only for users who hold the stream key.
import type { Studio } from "../api/studio.ts";
import { find } from "../dom.ts";
import type { MakePanel, Panel } from "./panel.ts";

type Load = () => Promise<{ default: MakePanel }>;

// The keys are the IDs of sections in live.html.
const groups: Record<string, Load[]> = {
  sources: [() => import("./browser.ts"), () => import("./pull.ts"), () => import("./capture.ts")],
  outputs: [() => import("./obs.ts"), () => import("./ladder.ts"), () => import("./restream.ts")],
  unattended: [() => import("./fallback.ts"), () => import("./deadair.ts"), () => import("./rollover.ts")],
};

export class Panels {
  private panels: Promise<Panel[]> | undefined;

  constructor(private readonly admin: boolean) {}

  async show(studio: Studio): Promise<void> {
    const hidden = studio.streamKey === "" || studio.state === "replay";
    if (!hidden) this.panels ??= this.load(studio);
    const panels = (await this.panels) ?? [];
    for (const panel of panels) panel.show?.(studio);
    for (const id of Object.keys(groups)) {
      const section = find(`#${id}`);
      section.hidden = hidden || !panels.some(({ element }) => !element.hidden && section.contains(element));
    }
  }

  private async load(studio: Studio): Promise<Panel[]> {
    const context = { uuid: studio.live.uuid, admin: this.admin, studio };
    const loaded = Object.entries(groups).map(async ([id, loads]) => {
      // A panel that fails to load must not hide the others.
      const made = await Promise.all(
        loads.map((load) =>
          load()
            .then((module) => module.default(context))
            .catch(console.error),
        ),
      );
      const panels = made.filter((panel) => panel !== undefined);
      find(`#${id}`).append(...panels.map((panel) => panel.element));
      return panels;
    });
    return (await Promise.all(loaded)).flat();
  }
}
