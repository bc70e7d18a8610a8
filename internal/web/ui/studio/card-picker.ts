// A field in which an administrator picks an input or output among the sound cards of all nodes.
import { call } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import type { Key } from "../i18n.ts";
import "../words/capture.ts";
import "../words/soundcard.ts";
import { row, text } from "./panel.ts";

type Devices = Reply<"listCaptureDevices">;

export interface Card {
  node: string;
  device: string;
}

interface Options {
  kind: "audio" | "outputs";
  name: string;
  label: Key;
  /** The text of the choice that is no card. */
  none: Key;
}

export class CardPicker {
  readonly select: HTMLSelectElement;
  readonly rows: HTMLElement[];
  private readonly kind: Options["kind"];
  private readonly none: HTMLElement;
  private readonly note = el("div", { role: "status" });
  private readonly failure = el("div", { class: "notice", role: "alert", hidden: true });
  private nodes: Devices["nodes"] | undefined;
  /** The card of each option after the first. */
  private cards: Card[] = [];

  /** Other users cannot list the cards, and see only the saved one. */
  constructor(admin: boolean, { kind, name, label, none }: Options) {
    this.kind = kind;
    this.none = text("option", none, { value: "" });
    this.select = el("select", { name });
    const refresh = text("button", "panel.capture.refresh", { type: "button", class: "button" });
    refresh.addEventListener("click", () => void this.load());
    this.rows = [row(label, this.select)];
    if (admin) this.rows.push(el("div", { class: "form-row" }, this.note, this.failure, el("div", {}, refresh)));
  }

  /** Includes cards that the server may not open, because the picker explains how to fix that. */
  get hasCards(): boolean {
    return this.nodes?.some((node) => node[this.kind]?.length || node.denied?.length) ?? !this.failure.hidden;
  }

  chosen(): Card | undefined {
    return this.cards[this.select.selectedIndex - 1];
  }

  /** Lists the cards and selects one, which stays in the list while it is unplugged. */
  choose(card: Card | undefined): void {
    const nodes = this.nodes ?? [];
    this.cards = [];
    this.select.replaceChildren(this.none);
    for (const node of nodes) {
      for (const { id, name } of node[this.kind] ?? []) {
        this.cards.push({ node: node.id, device: id });
        this.select.append(el("option", {}, nodes.length > 1 ? `${name} (${node.name})` : name));
      }
    }
    const isChosen = ({ node, device }: Card) => node === card?.node && device === card.device;
    if (card && !this.cards.some(isChosen)) {
      const name = card.device;
      this.cards.push({ node: card.node, device: name });
      this.select.append(this.nodes ? text("option", "panel.capture.unplugged", {}, { name }) : el("option", {}, name));
    }
    this.select.selectedIndex = this.cards.findIndex(isChosen) + 1;
  }

  async load(): Promise<void> {
    try {
      const { nodes } = await call<Devices>("GET", "/api/v1/shoal/capture/devices");
      this.nodes = nodes;
      showFailure(this.failure, undefined);
      this.choose(this.chosen());
      this.note.replaceChildren();
      if (nodes.some((node) => node[this.kind]?.length)) return;
      const files = nodes.flatMap((node) => node.denied).join(", ");
      this.note.append(text("p", files ? "panel.capture.denied" : "soundcard.empty", { class: "hint" }, { files }));
    } catch (error) {
      showFailure(this.failure, error);
    }
  }
}
