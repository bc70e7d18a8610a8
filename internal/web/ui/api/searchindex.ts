// Fediverse search: its settings and status, and the public side of this instance's index.
import { call } from "./call.ts";

export const indexPath = "/search-index";

export interface SearchSettings {
  mode: "off" | "remote" | "index";
  indexUrl: string;
  instances: string;
  listUrl: string;
  excluded: string;
  policy: string;
  intervalHours: number;
  node: string;
}

export interface Listing {
  host: string;
  videos: number;
  channels: number;
  playlists: number;
  crawledAt: string | null;
}

export interface InstanceStatus extends Listing {
  state: "crawling" | "indexed" | "failing" | "disallowed";
  error: string;
  retryAt: string | null;
}

export interface SearchStatus {
  error: string;
  listError: string;
  diskFull: boolean;
  instances: InstanceStatus[];
  nodes: { id: string; name: string }[];
}

export const searchSettingsUrl = "/api/v1/shoal/settings/search";

export function getSearchStatus(): Promise<SearchStatus> {
  return call("GET", "/api/v1/shoal/search/status");
}

export function refreshIndex(): Promise<void> {
  return call("POST", "/api/v1/shoal/search/refresh");
}

/** The URL of the index that this instance searches, or "" if fediverse search is off. */
export async function getIndexUrl(): Promise<string> {
  const config = await call<{ search?: { searchIndex: { url: string } } }>("GET", "/api/v1/config");
  return config.search?.searchIndex.url ?? "";
}

export function getIndexConfig(): Promise<{ policy: string; intervalHours: number; indexedInstancesUrl: string }> {
  return call("GET", `${indexPath}/api/v1/config`);
}

export async function getListings(): Promise<Listing[]> {
  return (await call<{ data: Listing[] }>("GET", `${indexPath}/api/v1/instances/hosts`)).data;
}
