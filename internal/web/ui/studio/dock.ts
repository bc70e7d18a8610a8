// The tabs beside the studio's preview.
import { el, find } from "../dom.ts";
import { type IconName, icon } from "../icons.ts";
import { reveal } from "../parts/reveal.ts";
import { text } from "./text.ts";

const icons = {
  source: "camera",
  health: "stats",
  station: "audio",
  share: "qr",
  talks: "calendar",
  languages: "captions",
  delivery: "send",
  settings: "sliders",
} satisfies Record<string, IconName>;

export type Tab = keyof typeof icons;

export class Dock {
  private readonly buttons = new Map<Tab, HTMLButtonElement>();
  private current: Tab | undefined;

  constructor() {
    const list = find("#dock-tabs");
    for (const tab of Object.keys(icons) as Tab[]) {
      const pane = find(`#pane-${tab}`);
      const button = el(
        "button",
        { type: "button", role: "tab", id: `tab-${tab}`, "aria-controls": pane.id, hidden: tab === "station" },
        icon(icons[tab]),
        text("span", `room.tab.${tab}`),
      );
      button.addEventListener("click", () => this.select(tab));
      pane.setAttribute("role", "tabpanel");
      pane.setAttribute("aria-labelledby", button.id);
      pane.tabIndex = 0; // it scrolls
      this.buttons.set(tab, button);
      list.append(button);
    }
    list.addEventListener("keydown", (event) => {
      const tabs = [...this.buttons].filter(([, button]) => !button.hidden);
      const at = tabs.findIndex(([, button]) => button === event.target);
      const to = { ArrowLeft: at - 1, ArrowRight: (at + 1) % tabs.length, Home: 0, End: -1 }[event.key];
      const tab = to === undefined ? undefined : tabs.at(to)?.[0];
      if (!tab) return;
      event.preventDefault();
      this.select(tab, true);
    });
  }

  offer(tab: Tab, offered: boolean): void {
    find(`#tab-${tab}`).hidden = !offered;
  }

  select(tab: Tab, focus = false): void {
    const hadFocus = this.current && find(`#pane-${this.current}`).contains(document.activeElement);
    if (tab !== this.current) {
      for (const [name, button] of this.buttons) {
        button.setAttribute("aria-selected", String(name === tab));
        find(`#pane-${name}`).hidden = name !== tab;
      }
      focus ||= hadFocus === true;
    }
    this.current = tab;
    if (focus) this.buttons.get(tab)?.focus();
  }

  /** Selects the tab that contains the target of the URL's fragment. */
  followFragment(): void {
    this.selectTabOf(document.getElementById(location.hash.slice(1)));
  }

  /** Brings an element into view and focuses it. It may be in another tab, or a closed panel. */
  reveal(element: HTMLElement): void {
    this.selectTabOf(element);
    reveal(element);
    const target = element.querySelector<HTMLElement>(":scope > summary") ?? element;
    if (target.tabIndex < 0) target.tabIndex = -1; // makes it focusable
    target.focus();
  }

  private selectTabOf(element: Element | null): void {
    const pane = element?.closest(".pane");
    const tab = [...this.buttons.keys()].find((name) => pane?.id === `pane-${name}`);
    if (tab) this.select(tab);
  }

  /** Follows a change of view, unless the user is busy with a form or another tab. */
  suggest(tab: "source" | "health"): void {
    if (document.activeElement?.closest(".pane form")) return;
    if (!this.current || this.current === "source" || this.current === "health") this.select(tab);
  }
}
