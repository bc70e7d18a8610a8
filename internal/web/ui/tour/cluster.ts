// Draws the demo's servers, with buttons that stop and start them.
import { ignoreFailure } from "../api/call.ts";
import { el, find } from "../dom.ts";
import { label, say, t } from "../i18n.ts";
import type { Kept } from "../keyed.ts";
import { whileSeen } from "../pages/common.ts";
import type { Player } from "../player/player.ts";
import { SystemDrawing } from "../system/drawing.ts";
import type { Server } from "../system/links.ts";
import { type DemoNode, getNodes, switchNode } from "./api.ts";
import { Outcome } from "./outcome.ts";
import { showProblem } from "./problem.ts";

/** In ms. */
const refreshInterval = 700;
/** A request may fail while another server takes over the page's address. */
const toleratedFailures = 4;

interface DemoServer extends Server, DemoNode {
  number: number;
  /** It sends this page's video. */
  serving: boolean;
  alone: boolean;
}

function controls({ number, alone }: DemoServer, outcome: Outcome): Kept<DemoServer> {
  const state = el("span");
  const button = el("button", { type: "button", class: "button slim", hidden: alone });
  const node = el("div", { id: `node-${number}` }, state, button);
  let action: "stop" | "start" = "stop";
  button.addEventListener("click", () => {
    find("#problem").hidden = true;
    const send = () => switchNode(number, action);
    const request = action === "stop" ? outcome.measure(number, send) : send();
    request.catch(showProblem);
  });
  return {
    node,
    update({ running, serving }) {
      const activity = serving ? "tour.node.serving" : "tour.node.running";
      say(state, running ? activity : "tour.node.stopped");
      node.classList.toggle("serving", serving);
      button.classList.toggle("strong", serving);
      action = running ? "stop" : "start";
      say(button, `tour.node.${action}`);
      label(button, `tour.node.${action}.label`, { n: String(number) });
    },
  };
}

/** Tells screen readers which servers have stopped and which one sends the video, when that changes. */
function announce(servers: DemoServer[]): void {
  const summary = servers
    .filter(({ running, serving }) => serving || !running)
    .map(({ name, serving }) => `${name}, ${t(serving ? "tour.node.serving" : "tour.node.stopped")}.`)
    .join(" ");
  const status = find("#system-status");
  if (status.textContent !== summary) status.textContent = summary;
}

function countRunning(nodes: DemoNode[]): number {
  return nodes.filter(({ running }) => running).length;
}

export function showCluster(player: Player): void {
  const outcome = new Outcome(find("#outcome"), player);
  const drawing = new SystemDrawing<DemoServer>(find("#system"), "tour.source", (server) => controls(server, outcome));
  let servers: DemoServer[] = [];
  let failures = 0;
  whileSeen(refreshInterval, async () => {
    const nodes = await getNodes().catch(ignoreFailure);
    failures = nodes ? 0 : failures + 1;
    if (nodes) {
      // A server returns by itself, and a refusal to stop another one is then out of date.
      if (servers.length > 0 && countRunning(nodes) > countRunning(servers)) find("#problem").hidden = true;
      const alone = nodes.length === 1;
      const shortId = player.live?.node;
      servers = nodes.map((node, i) => ({
        ...node,
        name: t("tour.node", { n: String(i + 1) }),
        number: i + 1,
        leader: node.leader && !alone,
        serving: alone || (!!shortId && node.id.startsWith(shortId)),
        alone,
      }));
      say(find("#system-hint"), alone ? "tour.system.single" : "tour.system.text", { n: String(nodes.length) });
      outcome.update({
        encoder: servers.find(({ encoder }) => encoder)?.number,
        player: servers.find(({ serving }) => serving)?.number,
      });
    } else if (failures > toleratedFailures) {
      servers = servers.map((server) => ({ ...server, running: false, serving: false }));
      say(find("#system-hint"), "failure.offline");
    }
    drawing.show(servers);
    announce(servers);
  });
}
