// Joining a cluster, adding a node and revoking one.
import { call } from "./call.ts";
import type { Body, Reply } from "./types.ts";

const cluster = "/api/v1/shoal/cluster";

/** These calls wait for other nodes. In ms. */
const patience = 60_000;

export async function hasJoined(): Promise<boolean> {
  return (await call<Reply<"getJoinStatus">>("GET", `${cluster}/join`, { bare: true })).joined;
}

export function joinCluster(json: Body<"joinCluster">): Promise<void> {
  return call("POST", `${cluster}/join`, { json, patience });
}

export async function findInstances(): Promise<Reply<"listNearbyInstances">["instances"]> {
  return (await call<Reply<"listNearbyInstances">>("GET", `${cluster}/nearby`)).instances;
}

/** Returns this node's pairing code, which stays the same until it expires. */
export function getPairing(): Promise<Reply<"startPairing">> {
  return call("POST", `${cluster}/pairing`);
}

export function addNode(json: Body<"addNode">): Promise<void> {
  return call("POST", "/api/v1/shoal/nodes", { json, patience });
}

export function getVoter(): Promise<Reply<"getVoter">> {
  return call("GET", `${cluster}/voter`);
}

/** Makes this node restart as the only voter, in place of the given one. */
export function takeOver(node: string): Promise<void> {
  return call("POST", `${cluster}/takeover`, { json: { node }, patience });
}

export function chooseVoter(node: string): Promise<void> {
  return call("PUT", `${cluster}/voter`, { json: { node } });
}

export type Revocation = NonNullable<Reply<"getRevocation">["revocation"]>;

export async function getRevocation(): Promise<Revocation | null> {
  return (await call<Reply<"getRevocation">>("GET", `${cluster}/revocation`)).revocation;
}

export function revokeNodes(json: Body<"revokeNodes">): Promise<Reply<"revokeNodes">> {
  return call("POST", `${cluster}/revocation`, { json, patience });
}

export function dismissRevocation(): Promise<void> {
  return call("DELETE", `${cluster}/revocation`);
}
