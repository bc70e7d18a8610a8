// The nodes: how they are, what is between them, whose lives are where, and adding or taking away one.
import { summarize } from "../admin/summary.ts";
import { startAdminPage } from "../admin/page.ts";
import { getNodes, type NodeLink, type NodeLive, type Nodes, type NodeState } from "../api/nodes.ts";
import { el, find, refill } from "../dom.ts";
import { explain, showFailure } from "../failure.ts";
import { onSubmit } from "../form.ts";
import { bitRate, count, language, number, plural, say, t, time, type Key } from "../i18n.ts";
import { startAdder } from "../nodes/adder.ts";
import { nameOf, nodeCard, unknown } from "../nodes/card.ts";
import { showRevocation, startRotation } from "../nodes/revoke.ts";
import { showStatus } from "../nodes/status.ts";
import { startVoterForm } from "../nodes/voter.ts";
import { keyed } from "../keyed.ts";
import "../words/nodes.ts";
import { whileSeen } from "./common.ts";

const every = 5000; // ms

await startAdminPage(() => [import("../admin/hardware.ts")]);
whileSeen(every, showStatus);
const said = find("#nodes-said");
let known: Nodes | undefined;

const name = (id: string) => nameOf(known?.nodes ?? [], id);

async function look(): Promise<void> {
  try {
    known = await getNodes();
    showFailure(find("#failure"), undefined);
    show(known);
    await showVoter(known);
    await showRevocation();
    if (known.clustered) await (await import("../nodes/floating.ts")).refresh(known.nodes.length);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

const showNodes = keyed<NodeState>(
  find("#nodes"),
  (n) => n.id,
  nodeCard(() => ({
    self: known?.self ?? "",
    isOnlyServer: known?.nodes.length === 1,
    canAddVoters: (known?.nodes.length ?? 0) > 2,
    name,
    act: async (what, done, args) => {
      try {
        await what();
        said.className = "outcome good";
        say(said, done, args);
        await look();
        if (document.activeElement === document.body) find("#nodes-heading").focus(); // its card is gone
      } catch (e) {
        const { key, args: more } = explain(e);
        said.className = "outcome bad";
        say(said, key, more);
      }
    },
  })),
);
const showLinks = keyed<NodeLink>(find("#links"), (l) => l.node, makeLink);
const showLives = keyed<NodeLive>(find("#where"), (l) => l.uuid, makeLive);
const showAdder = startAdder(look);
const showVoter = startVoterForm(look);
const pairForm = find<HTMLFormElement>("#pair-form");
const loadPairing = () => import("../nodes/pairing.ts");
onSubmit(pairForm, { send: () => loadPairing().then((m) => m.pair(pairForm)).then(look), done: "join.added" });
if (location.hash) void loadPairing().then((m) => m.approveFromLink(pairForm));
startRotation();

function show(now: Nodes): void {
  find("#no-quorum").hidden = now.quorum;
  // This node first, then by name.
  showNodes([...now.nodes].sort((a, b) => Number(b.id === now.self) - Number(a.id === now.self) || name(a.id).localeCompare(name(b.id)) || a.id.localeCompare(b.id)));
  find("#links-none").hidden = now.links.length > 0;
  showLinks([...now.links].sort((a, b) => name(a.node).localeCompare(name(b.node)) || a.node.localeCompare(b.node)));
  find("#where-none").hidden = now.lives.length > 0;
  showLives(now.lives);
  showAdder(now);
  showSummaries(now);
}

function showSummaries({ nodes, links, lives }: Nodes): void {
  const online = links.filter((link) => link.alive).length;
  find("#connections").hidden = nodes.length < 2;
  find("#placement").hidden = nodes.length < 2;
  summarize("#add-server", () => [t("summary.servers", { n: number(nodes.length) })]);
  summarize("#connections", () => [t("summary.online", { n: number(online), total: number(links.length) })], online < links.length);
  summarize("#placement", () => [t("summary.total", { n: number(lives.length) })]);
}

function makeLink(first: NodeLink) {
  const heading = el("span", { class: "row-name" });
  const figures = el("dl", { class: "figures link-figures" });
  const node = el("li", { class: "row", "data-link": first.node }, el("div", { class: "row-text" }, heading, figures));
  return {
    node,
    update: (l: NodeLink) => {
      if (heading.textContent !== name(l.node)) heading.textContent = name(l.node);
      const list: [Key, string][] = [
        [l.alive ? "nodes.alive" : "nodes.dead", l.since ? time(new Date(l.since)) : unknown],
        ["nodes.link.rtt", l.rtt > 0 ? t("nodes.link.ms", { n: number(l.rtt * 1000, l.rtt < 0.01 ? 1 : 0) }) : unknown],
        ["nodes.link.sent", bitRate(l.sent * 8)],
        ["nodes.link.received", bitRate(l.received * 8)],
      ];
      refill(figures, [list, language()], () =>
        list.map(([words, value], i) => {
          const term = el("dt");
          say(term, words);
          const since = el("span");
          if (i === 0) say(since, "nodes.link.since");
          return el("div", { class: i === 0 && !l.alive ? "bad" : "" }, term, el("dd", {}, i === 0 && since, i === 0 && " ", value));
        }),
      );
    },
  };
}

function makeLive(first: NodeLive) {
  const link = el("a", { class: "row-name", href: `/w/${encodeURIComponent(first.uuid)}` });
  const facts = el("p", { class: "facts" });
  const holders = el("ul", { class: "holders" });
  const node = el("li", { class: "row", "data-live": first.uuid }, el("div", { class: "row-text" }, link, facts, holders));
  return {
    node,
    update: (l: NodeLive) => {
      const called = l.name || t("nodes.where.unnamed");
      if (link.textContent !== called) link.textContent = called;
      const owner = l.owner && name(l.owner);
      const shadow = l.shadow && name(l.shadow);
      refill(facts, [l, owner, shadow, language()], () => {
        const [whose, ready, viewers] = [el("span"), el("span"), el("span")] as const;
        if (owner) say(whose, "nodes.where.owner", { name: owner });
        else say(whose, "nodes.where.noOwner");
        if (shadow) say(ready, "nodes.where.shadow", { name: shadow });
        else say(ready, "nodes.where.noShadow");
        count(viewers, "viewers", l.viewers);
        return [whose, ready, viewers];
      });
      // Who relays what: the node of the encoder first.
      const all = [...l.holders]
        .sort((a, b) => Number(b.node === l.owner) - Number(a.node === l.owner) || name(a.node).localeCompare(name(b.node)))
        .map((h) => ({ name: name(h.node), from: h.from && name(h.from), viewers: h.viewers }));
      holders.hidden = all.length === 0;
      refill(holders, [all, language()], () =>
        all.map((h) => {
          const item = el("li");
          say(item, plural(h.from ? "nodes.where.relays" : "nodes.where.through", h.viewers), { name: h.name, from: h.from, n: number(h.viewers) });
          return item;
        }),
      );
    },
  };
}

document.addEventListener("shoal:language", () => known && show(known));
whileSeen(every, look);
