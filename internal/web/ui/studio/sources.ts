// The choice of a source. Only the chosen source's settings are shown.
import type { Studio } from "../api/studio.ts";
import { find } from "../dom.ts";
import { remember, remembered } from "../i18n.ts";
import { choiceCard } from "../parts/choice-cards.ts";
import type { Panel } from "./panel.ts";

export type Source = "encoder" | "browser" | "pull" | "capture";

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
    const card = choiceCard("source", {
      value: source,
      title: `room.source.${source}`,
      hint: `room.source.${source}.hint`,
    });
    card.addEventListener("change", () => {
      this.chosen = source;
      remember(this.storageKey, source);
      remember(lastSourceKey, source);
      this.draw();
    });
    find("#sources .option-cards").append(card);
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
      const input = find<HTMLInputElement>(`#source-${name}`);
      const active = panel.active?.() ?? false;
      const offered = active || name === source || (panel.available?.() ?? true);
      input.checked = name === source;
      input.parentElement?.classList.toggle("active", active);
      input.parentElement?.toggleAttribute("hidden", !offered);
      panel.element.hidden = name !== source;
    }
    if (source !== this.shown) this.panels.get(source)?.opened?.();
    this.shown = source;
  }
}
