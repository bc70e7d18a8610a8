// The choice of a source. Only the chosen source's settings are shown.
import type { Studio } from "../api/studio.ts";
import { el, find } from "../dom.ts";
import { remember, remembered } from "../i18n.ts";
import { type IconName, icon } from "../icons.ts";
import type { Panel } from "./panel.ts";
import { text } from "./text.ts";

const icons = { encoder: "mixer", browser: "laptop", pull: "camera", capture: "plug" } satisfies Record<
  string,
  IconName
>;

export type Source = keyof typeof icons;

const lastSourceKey = "shoal.source";

/** Makes a new stream's studio open with the source that was chosen last, or else with this browser. */
export function suggestSource(uuid: string): void {
  remember(`${lastSourceKey}.${uuid}`, remembered(lastSourceKey) ?? "browser");
}

export class Sources {
  private readonly panels = new Map<Source, Panel>();
  /** The guided step for HTTPS returns with a query, because storage does not cross origins. */
  private chosen = new URLSearchParams(location.search).get("source");
  private shown: Source | undefined;
  private storageKey = "";
  private loading = true;

  constructor() {
    this.add("encoder", { element: find("#encoder") });
  }

  add(source: Source, panel: Panel): void {
    const input = el("input", { type: "radio", name: "source", value: source });
    input.addEventListener("change", () => {
      this.chosen = source;
      remember(this.storageKey, source);
      remember(lastSourceKey, source);
      this.draw();
    });
    const name = text("strong", `room.source.${source}`);
    const hint = text("span", `room.source.${source}.hint`, { class: "hint" });
    find("#sources").append(
      el("label", { id: `source-${source}`, class: "check" }, input, icon(icons[source]), name, hint),
    );
    panel.element.hidden = true;
    find("#pane-source").append(panel.element);
    this.panels.set(source, panel);
  }

  finishLoading(): void {
    this.loading = false;
    this.draw();
  }

  get sendingFromHere(): boolean {
    return this.panels.get("browser")?.active?.() ?? false;
  }

  show(studio: Studio): void {
    this.storageKey = `${lastSourceKey}.${studio.live.uuid}`;
    this.chosen ??= remembered(this.storageKey);
    this.draw();
    // A moderator does not get the key, and a replay has none.
    if (studio.streamKey === "" || studio.state === "replay") {
      for (const { element } of this.panels.values()) element.hidden = true;
    }
  }

  /** Shows the chosen source, or else one that is set up. */
  private draw(): void {
    const all = [...this.panels];
    // The encoder's settings would flash while the chosen source is loading.
    if (this.loading && this.chosen && this.chosen !== "encoder") return;
    const [source] = all.find(([name]) => name === this.chosen) ?? all.find(([, p]) => p.active?.()) ?? ["encoder"];
    for (const [name, panel] of all) {
      const card = find(`#source-${name}`);
      card.classList.toggle("active", panel.active?.() ?? false);
      find<HTMLInputElement>("input", card).checked = name === source;
      panel.element.hidden = name !== source;
    }
    if (source !== this.shown) this.panels.get(source)?.opened?.();
    this.shown = source;
  }
}
