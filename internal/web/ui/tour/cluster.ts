// Lists the demo's nodes, with buttons that stop and start them.
import { el, find } from "../dom.ts";
import { label, say, t } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import { text } from "../studio/text.ts";
import { type DemoNode, getNodes, switchNode } from "./api.ts";
import { showProblem } from "./problem.ts";

/** In ms. */
const refreshInterval = 500;

function originOf({ port }: DemoNode): string {
  return new URL(`http://${location.hostname}:${port}`).origin;
}

class Row {
  readonly root: HTMLElement;
  private readonly state = el("span", { role: "status" });
  private readonly button = el("button", { type: "button", class: "button" });
  private readonly args: { n: string };
  private action: "stop" | "start" = "stop";

  constructor(number: number, onPress: (action: "stop" | "start") => void) {
    this.args = { n: String(number) };
    const name = text("strong", "demo.node", {}, this.args);
    this.root = el("li", { id: `node-${number}` }, el("div", {}, name, this.state), this.button);
    this.button.addEventListener("click", () => onPress(this.action));
  }

  show({ running, leader }: DemoNode, serving: boolean): void {
    this.root.classList.toggle("stopped", !running);
    this.root.classList.toggle("serving", running && serving);
    const activity = serving ? "demo.node.serving" : "demo.node.running";
    const parts = [t(running ? activity : "demo.node.stopped")];
    if (leader) parts.push(t("demo.node.leader"));
    const state = parts.join(" · ");
    if (state === this.state.textContent) return; // screen readers would repeat it
    this.state.textContent = state;
    this.action = running ? "stop" : "start";
    say(this.button, `demo.node.${this.action}`);
    label(this.button, `demo.node.${this.action}.label`, this.args);
  }
}

export function clusterControls(player: Player): HTMLElement[] {
  const list = el("ul", { class: "trial-nodes" });
  const rows: Row[] = [];
  let nodes: DemoNode[] = [];
  /** The node that this page asks. It changes when that node stops. */
  let contact = location.origin;

  function avoid(origin: string): void {
    if (contact !== origin || location.protocol === "https:") return;
    const other = nodes.find((node) => node.running && originOf(node) !== origin);
    if (other) contact = originOf(other);
  }

  function addRow(node: DemoNode): void {
    const number = rows.length + 1;
    const row = new Row(number, (action) => {
      find("#problem").hidden = true;
      avoid(originOf(node));
      switchNode(contact, number, action).catch(showProblem);
    });
    rows.push(row);
    list.append(row.root);
  }

  async function refresh(): Promise<void> {
    const asked = contact;
    try {
      nodes = await getNodes(asked);
    } catch {
      nodes = nodes.map((node) => (originOf(node) === asked ? { ...node, running: false, leader: false } : node));
      avoid(asked);
    }
    for (const node of nodes.slice(rows.length)) addRow(node);
    for (const [i, node] of nodes.entries()) {
      rows[i]?.show(node, new URL(originOf(node)).port === new URL(player.servers.origin).port);
    }
    const homeIsUp = nodes.some((node) => node.running && originOf(node) === location.origin);
    find<HTMLAnchorElement>("#to-event").href = homeIsUp ? "/" : contact;
    setTimeout(refresh, refreshInterval);
  }

  void refresh();
  return [list, text("p", "demo.cluster.hint", { class: "hint" })];
}
