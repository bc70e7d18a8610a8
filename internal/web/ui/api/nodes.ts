// The nodes of the cluster: how they are, and what admins do with them.
import { call, path } from "./call.ts";

export type NodeRole = "media" | "witness";

export interface NodeLoad {
  /** Processes that run or wait for each processor. */
  cpu: number;
  cores: number;
  /** Degrees Celsius. */
  temperature: number | null;
  /** Bytes, 0 where nothing is known. */
  memoryFree: number;
  memoryTotal: number;
  diskFree: number;
  diskTotal: number;
  diskLow: boolean;
  started: string | null;
  viewers: number;
  owned: number;
  followed: number;
  traffic?: NodeTraffic;
}

/** In bit/s. */
export interface NodeTraffic {
  ingest: number;
  sent: number;
  shared: number;
  feeds: { from: string; bitRate: number }[];
}

export interface NodeState {
  id: string;
  name: string;
  role: NodeRole;
  vote: "voter" | "standby" | "none";
  leader: boolean;
  alive: boolean;
  lastHeard: string | null;
  draining: boolean;
  site: string;
  url: string;
  /** For cluster traffic, as host:port. */
  addresses: string[];
  version: string;
  /** null for a node that has told nothing yet. */
  load: NodeLoad | null;
}

export interface NodeLink {
  node: string;
  alive: boolean;
  since: string | null;
  /** Seconds. */
  rtt: number;
  /** Bytes per second. */
  sent: number;
  received: number;
}

export interface NodeLive {
  uuid: string;
  name: string;
  /** IDs of nodes, "" for none. */
  owner: string;
  shadow: string;
  followers: string[];
  viewers: number;
  /** The nodes that have it in memory. */
  holders: NodeHolder[];
}

export interface NodeHolder {
  node: string;
  /** The node that it takes the live from; "" for the one that the encoder sends to. */
  from: string;
  viewers: number;
}

export interface JoinToken {
  id: string;
  role: NodeRole;
  expires: string;
  uses: number;
}

export interface Nodes {
  self: string;
  leader: string;
  quorum: boolean;
  /** Nodes can be added. */
  clustered: boolean;
  nodes: NodeState[];
  links: NodeLink[];
  lives: NodeLive[];
  tokens: JoinToken[];
}

const own = "/api/v1/shoal";

export function getNodes(): Promise<Nodes> {
  return call("GET", `${own}/nodes`);
}

/** Changes go to the leader, which may be just being chosen. */
const patience = 15_000;

export function promoteNode(id: string): Promise<void> {
  return call("POST", own + path`/nodes/${id}/promote`, { patience });
}

export function drainNode(id: string): Promise<void> {
  return call("POST", own + path`/nodes/${id}/drain`, { patience });
}

export function undrainNode(id: string): Promise<void> {
  return call("POST", own + path`/nodes/${id}/undrain`, { patience });
}

/** @param confirm accepts the loss of the videos that the user has seen */
export function removeNode(id: string, confirm: string): Promise<void> {
  return call("DELETE", own + path`/nodes/${id}`, { confirm, patience: 30_000 }); // the vote may have to move first
}

export interface NewToken extends JoinToken {
  /** What the new node is given. */
  token: string;
  /** The same as a picture, a data URI. */
  qr: string;
}

/** @param ttl seconds */
export function createToken(role: NodeRole, ttl: number, uses: number): Promise<NewToken> {
  return call("POST", `${own}/cluster/tokens`, { json: { role, ttl, uses }, patience });
}

export function revokeToken(id: string): Promise<void> {
  return call("DELETE", own + path`/cluster/tokens/${id}`, { patience });
}
