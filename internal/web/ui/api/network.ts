// A node's protocols, HTTPS, public URL and federation. `node` is a node's ID, or "" for the one that answers.
import { call, Failure, query } from "./call.ts";
import type { Body, Reply } from "./types.ts";

export type NetworkSettings = Reply<"getNetworkSettings">;
export type NetworkChange = Body<"changeNetworkSettings">;
export type Protocol = NetworkSettings["protocols"][number];
export type Reachability = Reply<"checkPublicUrl">;

const url = (node: string, rest = "") => `/api/v1/shoal/network${rest}${query({ node: node || undefined })}`;

export const getNetworkSettings = (node = ""): Promise<NetworkSettings> => call("GET", url(node));

/** The settings belong to one node, so they change even while its cluster has no quorum to record that. */
function ignoreAuditFailure(error: unknown): void {
  if (!(error instanceof Failure && error.code === "moderation_log_failed")) throw error;
}

/** If the reply is lost to a failure of the audit log, `restarts` is undefined. */
export async function putNetworkSettings(node: string, json: NetworkChange): Promise<{ restarts?: boolean }> {
  const reply = call<Reply<"changeNetworkSettings">>("PUT", url(node), { json, patience: 30_000 });
  return (await reply.catch(ignoreAuditFailure)) ?? {};
}

export const confirmNetworkSettings = (node: string): Promise<void> =>
  call<void>("POST", url(node, "/confirm"), { patience: 30_000 }).catch(ignoreAuditFailure);

export const checkPublicUrl = (node: string): Promise<Reachability> =>
  call("GET", url(node, "/check"), { patience: 15_000 });

export type Internet = Reply<"getInternet">;

export const getInternet = (node: string): Promise<Internet> => call("GET", url(node, "/internet"));

export const checkInternetLine = (node: string): Promise<Internet> =>
  call("GET", url(node, "/internet/line"), { patience: 30_000 });

export const changeInternet = (node: string, json: Body<"changeInternet">): Promise<void> =>
  call<void>("PUT", url(node, "/internet"), { json, patience: 30_000 }).catch(ignoreAuditFailure);
