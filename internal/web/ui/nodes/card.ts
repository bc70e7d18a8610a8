// The card of a node: what it is, how it is, and what can be done with it.
import { drainNode, promoteNode, removeNode, undrainNode, type NodeState } from "../api/nodes.ts";
import { confirmed } from "../confirm.ts";
import { el, refill } from "../dom.ts";
import { bytes, label, language, number, percent, say, span, t, time, type Args, type Key } from "../i18n.ts";
import type { Kept } from "../keyed.ts";
import { revokeButton } from "./revoke.ts";
import "../words/nodes.ts";

/** What a node is called: by its name, or by the start of its ID. */
export function nameOf(nodes: NodeState[], id: string): string {
  const name = nodes.find((n) => n.id === id)?.name;
  return name || t("nodes.unnamed", { id: id.slice(0, 8) });
}

export interface Acting {
  self: string;
  isOnlyServer: boolean;
  /** Two servers have one voter, because the number of voters is odd. */
  canAddVoters: boolean;
  name: (id: string) => string;
  /** Does something, and says what came of it. */
  act: (what: () => Promise<void>, done: Key, args: Args) => Promise<void>;
}

/** @param context what is known now: it may change between calls */
export function nodeCard(context: () => Acting): (first: NodeState) => Kept<NodeState> {
  return (first) => {
    let now = first;
    const heading = el("h2", { class: "node-name" });
    const badges = el("p", { class: "node-badges" });
    const low = el("p", { class: "notice" });
    say(low, "nodes.diskLow");
    const figures = el("dl", { class: "figures" });
    const name = () => context().name(now.id);

    const button = (words: Key, kind: string, ask: { title: Key; text: Key } | undefined, what: (id: string) => Promise<void>, done: Key) => {
      const node = el("button", { type: "button", class: `button slim ${kind}`, "data-action": words.slice("nodes.".length) });
      say(node, words);
      node.addEventListener("click", async () => {
        const { id } = now;
        const args = { name: name() };
        if (ask && !(await confirmed({ ...ask, yes: words, args }))) return;
        await context().act(() => what(id), done, args);
      });
      return node;
    };
    const promote = button("nodes.promote", "", { title: "nodes.promote.title", text: "nodes.promote.text" }, promoteNode, "nodes.promoted");
    const drain = button("nodes.drain", "", { title: "nodes.drain.title", text: "nodes.drain.text" }, drainNode, "nodes.drained");
    const undrain = button("nodes.undrain", "", undefined, undrainNode, "nodes.undrained");
    const remove = el("button", { type: "button", class: "button slim danger", "data-action": "remove" });
    say(remove, "nodes.remove");
    remove.addEventListener("click", async () => {
      const { id } = now;
      const args = { name: name() };
      const { confirmRemoval } = await import("./only-copies.ts");
      const confirm = await confirmRemoval(id, args.name, "nodes.remove");
      if (confirm) await context().act(() => removeNode(id, confirm), "nodes.removed", args);
    });
    const remaining = el("div", { class: "only-copies" });
    const stolen = revokeButton(first.id, name);
    const actions = el("div", { class: "actions", role: "group" }, promote, drain, undrain, remove, stolen);
    const node = el("li", { class: "sheet node-card", "data-node": first.id }, heading, badges, low, remaining, figures, actions);

    return {
      node,
      update: (n) => {
        now = n;
        if (heading.textContent !== name()) heading.textContent = name();
        node.classList.toggle("dead", !n.alive);
        refill(badges, badgesOf(n, context()), () => badgesOf(n, context()).map(([words, kind]) => badge(words, kind)));
        low.hidden = !n.load?.diskLow;
        remaining.hidden = n.alive && !n.draining;
        if (remaining.hidden) refill(remaining, null, () => []); // an old result must not reappear
        else void import("./only-copies.ts").then((m) => m.showRemaining(remaining, n.id, n.alive));
        const list = figuresOf(n, context().self);
        refill(figures, [list, language()], () =>
          list.map(([words, value, kind]) => {
            const term = el("dt");
            say(term, words);
            return el("div", { class: kind ?? "" }, term, el("dd", {}, value));
          }),
        );
        label(actions, "nodes.actions", { name: name() });
        const alone = n.id === context().self;
        swap(promote, n.vote !== "standby" || n.draining || !context().canAddVoters);
        swap(drain, n.draining || n.role !== "media" || context().isOnlyServer, undrain);
        swap(undrain, !n.draining, drain);
        swap(remove, alone);
        swap(stolen, alone);
        actions.hidden = [promote, drain, undrain, remove].every((b) => b.hidden);
      },
    };
  };
}

/** Shows or hides a button; the focus goes on to the one that stands in its place. */
function swap(button: HTMLButtonElement, hidden: boolean, instead?: HTMLButtonElement): void {
  const focused = document.activeElement === button;
  button.hidden = hidden;
  if (!hidden || !focused || !instead) return;
  instead.hidden = false;
  instead.focus();
}

function badge(words: Key, kind: string): HTMLElement {
  const node = el("span", { class: `badge ${kind}` });
  say(node, words);
  return node;
}

function badgesOf(n: NodeState, { self, isOnlyServer }: Acting): [Key, string][] {
  if (isOnlyServer && n.alive && !n.draining) return [["nodes.alive", "good"]];
  const all: [Key, string][] = [
    n.alive ? ["nodes.alive", "good"] : ["nodes.dead", "bad"],
    [n.role === "witness" ? "nodes.role.witness" : "nodes.role.media", ""],
    [`nodes.vote.${n.vote}`, ""],
  ];
  if (n.leader) all.push(["nodes.leader", "strong"]);
  if (n.draining) all.push(["nodes.draining", "warn"]);
  if (n.id === self) all.push(["nodes.self", ""]);
  return all;
}

export const unknown = "–";

function space(free: number, total: number): string {
  return total > 0 ? t("nodes.of", { free: bytes(free), total: bytes(total) }) : unknown;
}

/** From here on a node is in trouble: its processors are busy, or it is so hot that it slows down. */
const busy = 0.9;
const hot = 80; // °C

function figuresOf(n: NodeState, self: string): [Key, string, string?][] {
  const l = n.load;
  const all: [Key, string, string?][] = [["nodes.version", n.version || unknown]];
  if (l) {
    all.unshift(
      ["nodes.load", l.cores > 0 ? percent(100 * l.cpu) : unknown, l.cpu >= busy ? "bad" : ""],
      ["nodes.temperature", l.temperature === null ? unknown : `${number(l.temperature)} °C`, (l.temperature ?? 0) >= hot ? "bad" : ""],
      ["nodes.memory", space(l.memoryFree, l.memoryTotal)],
      ["nodes.disk", space(l.diskFree, l.diskTotal)],
      ["nodes.viewers", number(l.viewers)],
      ["nodes.lives", t("nodes.lives.of", { owned: number(l.owned), followed: number(l.followed) })],
    );
    if (n.alive && l.started) all.push(["nodes.uptime", span(minutes((Date.now() - new Date(l.started).getTime()) / 1000))]);
  }
  if (!n.alive) all.unshift(["nodes.heard", n.lastHeard ? time(new Date(n.lastHeard)) : unknown]);
  if (n.site) all.push(["nodes.site", n.site]);
  // A node records its addresses only once it starts a cluster.
  const address = n.url || n.addresses[0]?.replace(/:\d+$/, "") || (n.id === self && location.hostname);
  if (address) all.push(["nodes.address", address, "wide"]);
  return all;
}

/** Whole minutes: what changes every second cannot be read. */
function minutes(seconds: number): number {
  return seconds < 60 ? seconds : Math.floor(seconds / 60) * 60;
}
