// Derives the links of the system drawing from what the servers report.
import type { NodeTraffic } from "../api/nodes.ts";

export interface Server {
  id: string;
  name: string;
  running: boolean;
  leader: boolean;
  viewers: number;
  /** Missing if the server's release does not report it. */
  traffic?: NodeTraffic | undefined;
}

/** A link that carries media. Servers are given by their index. */
export type Link = { bitRate: number | undefined } & (
  | { kind: "ingest" | "delivery"; server: number }
  | { kind: "feed"; server: number; from: number }
  | { kind: "sharing" }
);

export function countViewers(servers: Server[]): number {
  return servers.reduce((sum, server) => sum + (server.running ? server.viewers : 0), 0);
}

/** Lists the links from source to viewer. The last report of a stopped server is ignored. */
export function linksOf(servers: Server[]): Link[] {
  const ingests: Link[] = [];
  const feeds: (Link & { kind: "feed" })[] = [];
  const deliveries: Link[] = [];
  let shared = 0;
  for (const [server, { running, viewers, traffic }] of servers.entries()) {
    if (!running) continue;
    if (traffic?.ingest) ingests.push({ kind: "ingest", server, bitRate: traffic.ingest });
    for (const feed of traffic?.feeds ?? []) {
      const from = servers.findIndex((other) => other.running && other.id === feed.from);
      if (from >= 0) feeds.push({ kind: "feed", server, from, bitRate: feed.bitRate });
    }
    if (viewers > 0) deliveries.push({ kind: "delivery", server, bitRate: traffic?.sent });
    shared += traffic?.shared ?? 0;
  }
  // Longer feeds are drawn over shorter ones.
  feeds.sort((a, b) => Math.abs(a.server - a.from) - Math.abs(b.server - b.from));
  const links = [...ingests, ...feeds, ...deliveries];
  if (shared > 0) links.push({ kind: "sharing", bitRate: shared });
  return links;
}
