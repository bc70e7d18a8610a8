// The nodes of a cluster, as a player knows them.
import { call, path, query } from "./call.ts";

export interface ServerList {
  /** The node that replied. */
  node: string;
  /** It refuses new viewers. */
  full: boolean;
  servers: { node: string; url: string; otherVersion?: boolean }[];
}

/** Returns undefined for a node of an older release, which serves media but lacks this route. */
export async function getServers(
  origin: string,
  signal: AbortSignal,
  credentials: RequestCredentials = "same-origin",
): Promise<ServerList | undefined> {
  const response = await fetch(`${origin}/api/v1/shoal/servers`, { signal, cache: "no-store", credentials });
  if (response.status === 404) return undefined;
  if (!response.ok) throw new Error(`HTTP ${response.status}`);
  return response.json();
}

/**
 * Returns the node to play from. current is the one in use, if playback has started. Viewers who are sharing
 * a stream are sent to the same node.
 */
export async function chooseServer(
  origin: string,
  uuid: string,
  token: string | undefined,
  json: { reachable: string[]; current: string | undefined },
  sharing: boolean,
): Promise<string> {
  const parameters = query({ videoFileToken: token, sharing: sharing || undefined });
  const url = origin + path`/api/v1/shoal/lives/${uuid}/server` + parameters;
  return (await call<{ node: string }>("POST", url, { json, bare: true, patience: 3000 })).node;
}
