// The studio's list of the limits on the audience, on every server, and its offer of a budget behind a proxy.
import { fromField, mega } from "../amounts.ts";
import { call, ignoreFailure, path } from "../api/call.ts";
import { putUplink } from "../api/capacity.ts";
import type { Studio } from "../api/studio.ts";
import type { Reply } from "../api/types.ts";
import { button } from "../buttons.ts";
import { find } from "../dom.ts";
import { field, onSubmit } from "../form.ts";
import { hush, say } from "../i18n.ts";
import "../words/capacity.ts";
import { type Limit, LimitRow, type NodeLimits } from "./limit-row.ts";
import { isOpen } from "./status.ts";
import { text } from "./text.ts";

const refreshInterval = 4000; // ms
/** Servers read their settings once a second. In ms. */
const applyDelay = 1200;
const outcomeDuration = 10_000; // ms

export class Limits {
  /** Whether any limit is active. */
  applies = false;
  private readonly list = find("#limit-list");
  private readonly outcome = find("#limits-outcome");
  private readonly rows = new Map<string, LimitRow>();
  private reply: Reply<"listAudienceLimits"> = { bitRate: 0, nodes: [] };
  private isStale = false;
  private url = "";
  private isOnAir = false;
  private nextRefresh = 0;
  private outcomeTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly admin: boolean) {
    const form = find<HTMLFormElement>("#proxy-form");
    form.hidden = !admin;
    say(find("#proxy-text"), admin ? "room.limits.proxy" : "room.limits.proxy.admin");
    const send = async () => {
      await putUplink({ bitRate: fromField(field(form, "bitRate").value, mega, 0) });
      await this.confirm("form.saved");
    };
    onSubmit(form, { send });
  }

  show(studio: Studio): void {
    this.url = path`/api/v1/shoal/studio/${studio.live.uuid}/limits`;
    this.isOnAir = isOpen(studio);
    if (studio.state === "replay" || find("#console").hidden || performance.now() < this.nextRefresh) return;
    void this.refresh();
  }

  private async refresh(): Promise<void> {
    this.nextRefresh = Infinity;
    const reply = await call<Reply<"listAudienceLimits">>("GET", this.url).catch(ignoreFailure);
    this.nextRefresh = performance.now() + refreshInterval;
    this.isStale = !reply;
    this.reply = reply ?? this.reply;
    this.draw();
  }

  private draw(): void {
    const { nodes, bitRate } = this.reply;
    const context = { admin: this.admin, isOnAir: this.isOnAir, streamRate: bitRate };
    const items: HTMLElement[] = [];
    for (const node of nodes) {
      if (node.unknown) items.push(text("li", "room.limits.unknown", { class: "hint" }, { name: node.name }));
      for (const limit of node.limits) {
        const row = this.rowOf(node, limit);
        row.show(limit, node, context);
        items.push(row.root);
      }
    }
    if (this.isStale) items.push(text("li", "room.limits.stale", { class: "hint" }));
    this.place(items);
    this.applies = nodes.some(({ limits }) => limits.some(({ state }) => state === "active"));
    const needsBudget = nodes.some((node) => node.needsBudget);
    find("#proxy-advice").hidden = !needsBudget;
    find("#limits").hidden = items.length === 0 && !needsBudget && this.outcome.textContent === "";
  }

  /** Moves no item that stays, because that would take the focus from its button. */
  private place(items: HTMLElement[]): void {
    for (const old of [...this.list.children]) {
      if (!items.some((item) => item === old)) old.remove();
    }
    for (const [i, item] of items.entries()) {
      const current = this.list.children.item(i);
      if (current !== item) this.list.insertBefore(item, current);
    }
  }

  private rowOf({ node }: NodeLimits, { kind }: Limit): LimitRow {
    const key = `${node} ${kind}`;
    const known = this.rows.get(key);
    if (known) return known;
    const lift = button(
      kind === "measured" ? "room.limits.lift" : "room.limits.remove",
      "slim",
      this.outcome,
      async () => {
        clearTimeout(this.outcomeTimer);
        await call("POST", `${this.url}/lift`, { json: { node, kind }, patience: 20_000 });
        await this.confirm("room.limits.done");
      },
    );
    const row = new LimitRow(lift);
    this.rows.set(key, row);
    return row;
  }

  /** Reports a change, and takes the focus from the control that it is about to remove. */
  private async confirm(message: "form.saved" | "room.limits.done"): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve, applyDelay));
    this.outcome.className = "outcome good";
    say(this.outcome, message);
    find("#limits").hidden = false; // a refresh may have removed the last limit meanwhile
    this.outcome.focus();
    clearTimeout(this.outcomeTimer);
    this.outcomeTimer = setTimeout(() => hush(this.outcome), outcomeDuration);
    await this.refresh();
  }
}
