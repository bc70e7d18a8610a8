// Admin > Overview: streams, viewers, nodes, storage and what needs attention.
import { refreshProblems } from "../admin/problems.ts";
import { path } from "../api/call.ts";
import { getNodes, type NodeLive, type NodeState, type Nodes } from "../api/nodes.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { bytes, hush, number, percent, plural, say, t } from "../i18n.ts";
import type { Kept } from "../keyed.ts";
import { brief, getStatuses, type Statuses } from "../studio/brief.ts";
import type { Server } from "../system/links.ts";
import "../words/overview.ts";
import { isAdmin, startMyPage, whileSeen } from "./common.ts";

/** In ms. */
const refreshInterval = 3000;

interface Line {
  name: string;
  href: string;
  summary: string;
  failing: boolean;
}

/** Fills a list. It reuses the links, so that they keep the focus. */
function showLines(list: HTMLElement, lines: Line[]): void {
  while (list.children.length > lines.length) list.lastElementChild?.remove();
  for (const [i, { name, href, summary, failing }] of lines.entries()) {
    const item = list.children[i] ?? list.appendChild(el("li", {}, el("a", { dir: "auto" }), el("span")));
    Object.assign(find("a", item), { href, textContent: name });
    Object.assign(find("span", item), {
      className: failing ? "outcome bad" : "hint",
      textContent: summary,
    });
  }
}

function streamLine({ uuid, name, viewers }: NodeLive, statuses: Statuses): Line {
  const audience = t(plural("viewers", viewers), { n: number(viewers) });
  const summary = [brief(statuses[uuid], name), audience].filter(Boolean).join(" · ");
  return { name, href: path`/studio/${uuid}`, summary, failing: statuses[uuid]?.level === "error" };
}

function describeLoad({ alive, load }: NodeState): string {
  if (!alive) return t("overview.offline");
  const figures = load ? [t("overview.load", { percent: percent(100 * load.cpu) })] : [];
  if (load?.temperature) figures.push(`${number(load.temperature)} °C`);
  return figures.join(" · ");
}

function serverDetails(): Kept<NodeState> {
  const link = el("a");
  return {
    node: el("div", {}, link),
    update(server) {
      link.href = server.alive ? path`/admin/board?node=${server.id}` : "/admin/nodes";
      link.textContent = describeLoad(server);
      link.setAttribute("aria-label", `${server.name}, ${link.textContent}`);
    },
  };
}

function show({ nodes, lives }: Nodes, statuses: Statuses): void {
  const online = nodes.filter((n) => n.alive);
  const streams = lives.filter((l) => l.owner !== "" && l.name !== "");
  find("#stream-count").textContent = number(streams.length);
  find("#viewer-count").textContent = number(online.reduce((sum, n) => sum + (n.load?.viewers ?? 0), 0));
  say(find("#node-count"), "overview.of", { n: number(online.length), total: number(nodes.length) });
  // Nodes hold replicas of the same recordings, so the fullest disk counts, not the sum.
  const [disk] = online
    .flatMap((n) => (n.role !== "witness" && n.load?.diskTotal ? [n.load] : []))
    .sort((a, b) => a.diskFree - b.diskFree);
  find("#free").textContent = disk ? bytes(disk.diskFree) : "–";
  if (disk) say(find("#used"), "overview.used", { percent: percent(100 - (100 * disk.diskFree) / disk.diskTotal) });
  else hush(find("#used"));
  find("#streams-none").hidden = streams.length > 0;
  showLines(
    find("#streams"),
    streams.map((s) => streamLine(s, statuses)),
  );
  const servers = nodes.map((node) => ({
    ...node,
    running: node.alive,
    leader: node.leader && nodes.length > 1,
    viewers: node.load?.viewers ?? 0,
    traffic: node.load?.traffic,
  }));
  servers.sort((a, b) => a.name.localeCompare(b.name));
  drawing.show(servers);
}

async function refresh(): Promise<void> {
  try {
    await Promise.all([Promise.all([getNodes(), getStatuses()]).then((all) => show(...all)), refreshProblems()]);
    showFailure(find("#failure"), undefined);
  } catch (error) {
    showFailure(find("#failure"), error, () => void refresh());
  }
}

const [{ SystemDrawing }] = await Promise.all([import("../system/drawing.ts"), startMyPage(isAdmin)]);
const drawing = new SystemDrawing<Server & NodeState>(find("#system"), "overview.sources", serverDetails);
whileSeen(refreshInterval, refresh);
