// Draws a running site: its sources, servers and viewers, and the measured bitrate of each link.
// Servers and links are list items with text, so screen readers get the same facts.
import { el, svg } from "../dom.ts";
import { bitRate, count, type Key, t } from "../i18n.ts";
import { icon } from "../icons.ts";
import { type Kept, keyed } from "../keyed.ts";
import { text } from "../studio/text.ts";
import "../words/system.ts";
import { countViewers, type Link, linksOf, type Server } from "./links.ts";
import { type Box, bendHeight, bridge, descend, laneHeight, loop, type Route } from "./routes.ts";

const maxPhones = 6;

interface DrawnLink {
  link: Link;
  route: Route;
  description: string;
}

function boxOf({ offsetLeft, offsetTop, offsetWidth, offsetHeight }: HTMLElement): Box {
  return { x: offsetLeft + offsetWidth / 2, top: offsetTop, bottom: offsetTop + offsetHeight };
}

function boardPicture(): SVGElement {
  return svg(
    "svg",
    { class: "system-board", viewBox: "0 0 48 32", "aria-hidden": "true" },
    svg("rect", { x: "1", y: "1", width: "43", height: "30", rx: "4" }),
    svg("path", { class: "chips", d: "M14 13h11v11H14ZM36 6h11v8H36ZM36 18h11v8H36Z" }),
    svg("path", { d: "M7 6.5h24", "stroke-dasharray": "2 2" }),
  );
}

function serverItem<S extends Server>(details: Kept<S>): Kept<S> {
  const name = el("strong", { dir: "auto" });
  const leader = text("span", "system.leader", { class: "badge" });
  const node = el("li", {}, boardPicture(), name, leader, details.node);
  return {
    node,
    update(server) {
      name.textContent = server.name;
      leader.hidden = !(server.leader && server.running);
      node.classList.toggle("stopped", !server.running);
      details.update(server);
    },
  };
}

function linkItem({ link: { kind } }: DrawnLink): Kept<DrawnLink> {
  const track = svg("path", { class: "system-track" });
  const flow = svg("path", { class: "system-flow" });
  const arrow = svg("path", { class: "system-arrow" });
  const ends = el("span", { class: "unseen" });
  const rate = el("span", { class: "system-rate" });
  const picture = svg("svg", { "aria-hidden": "true" }, track, flow, arrow);
  return {
    node: el("li", { "data-link": kind }, picture, ends, " ", rate),
    update({ link, route, description }) {
      track.setAttribute("d", route.line);
      flow.setAttribute("d", link.bitRate ? route.line : "");
      arrow.setAttribute("d", route.arrow);
      ends.textContent = description;
      const amount = bitRate(link.bitRate ?? 0);
      rate.textContent = kind === "sharing" ? t("system.shared", { rate: amount }) : amount;
      rate.hidden = link.bitRate === undefined;
      rate.style.left = `${route.label.x}px`;
      rate.style.top = `${route.label.y}px`;
    },
  };
}

function linkKey({ link }: DrawnLink): string {
  return JSON.stringify({ ...link, bitRate: undefined });
}

export class SystemDrawing<S extends Server> {
  private readonly source = el("p", { class: "system-source" }, icon("camera"));
  private readonly serverList = el("ul", { class: "system-servers" });
  private readonly phones = el("span", { class: "system-phones" });
  private readonly viewerCount = el("span");
  private readonly viewers = el("p", { class: "system-viewers" }, this.phones, this.viewerCount);
  private readonly idleLines = svg("path", { class: "system-idle" });
  private readonly linkList = el("ul", { class: "system-links" });
  private readonly showLinks = keyed(this.linkList, linkKey, linkItem);
  private readonly showServers: (servers: S[]) => void;
  private servers: S[] = [];

  /** @param details creates what the page shows under a server's name, including its state */
  constructor(
    root: HTMLElement,
    private readonly sourceName: Key,
    details: (server: S) => Kept<S>,
  ) {
    this.showServers = keyed<S>(
      this.serverList,
      (server) => String(this.servers.indexOf(server)),
      (server) => serverItem(details(server)),
    );
    this.source.append(text("span", sourceName));
    const background = svg("svg", { "aria-hidden": "true" }, this.idleLines);
    const canvas = el("div", { class: "system-canvas" }, background, this.source, this.serverList, this.viewers);
    canvas.append(this.linkList);
    root.append(canvas);
    new ResizeObserver(() => this.drawLinks()).observe(canvas);
  }

  show(servers: S[]): void {
    this.servers = servers;
    this.showServers(servers);
    const viewers = countViewers(servers);
    count(this.viewerCount, "viewers", viewers);
    this.phones.replaceChildren(...Array.from({ length: Math.min(viewers, maxPhones) }, () => el("i")));

    // The usual lanes are reserved, so that a server's button does not move under the pointer.
    const feeds = linksOf(servers).filter(({ kind }) => kind === "feed");
    const lanes = Math.max(feeds.length, Math.min(servers.length - 1, 2));
    this.serverList.style.marginBlock = `${bendHeight + Math.max(8, lanes * laneHeight)}px ${bendHeight + 8}px`;
    this.drawLinks();
  }

  private drawLinks(): void {
    const links = linksOf(this.servers);
    const firstFeed = links.findIndex(({ kind }) => kind === "feed");
    const drawn = links.map((link, i) => ({
      link,
      route: this.route(link, i - firstFeed),
      description: this.describe(link),
    }));
    this.showLinks(drawn);

    const idle: Link[] = [];
    const hasSource = links.some(({ kind }) => kind === "ingest");
    for (const [server, { running, viewers }] of this.servers.entries()) {
      if (running && !hasSource) idle.push({ kind: "ingest", server, bitRate: 0 });
      if (running && viewers === 0) idle.push({ kind: "delivery", server, bitRate: 0 });
    }
    this.idleLines.setAttribute("d", idle.map((link) => `${this.route(link, 0).line} v6`).join(" "));
  }

  private route(link: Link, lane: number): Route {
    const box = (index: number) => boxOf(this.serverList.children[index] as HTMLElement);
    const viewers = boxOf(this.viewers);
    switch (link.kind) {
      case "ingest":
        return descend(this.facing(this.source, link.server), box(link.server));
      case "feed":
        return bridge(box(link.from), box(link.server), lane);
      case "delivery":
        return descend(box(link.server), this.facing(this.viewers, link.server));
      case "sharing":
        return loop(viewers);
    }
  }

  /** Gives each server its own place on the edge of an element. */
  private facing(element: HTMLElement, server: number): Box {
    const share = (server + 0.5) / this.servers.length;
    return { ...boxOf(element), x: element.offsetLeft + share * element.offsetWidth };
  }

  private describe(link: Link): string {
    const name = (index: number) => this.servers[index]?.name ?? "";
    switch (link.kind) {
      case "ingest":
        return t("system.link", { from: t(this.sourceName), to: name(link.server) });
      case "feed":
        return t("system.link", { from: name(link.from), to: name(link.server) });
      case "delivery":
        return t("system.link.viewers", { from: name(link.server) });
      case "sharing":
        return t("system.link.sharing");
    }
  }
}
