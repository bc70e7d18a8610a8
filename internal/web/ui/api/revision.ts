// Edits that say what they are based on. The node refuses one if someone else has saved meanwhile.
import { call, failed } from "./call.ts";

const maxAttempts = 5;

export interface Revised<Reply> {
  reply: Reply;
  /** The ETag, or "" if the resource has none. */
  revision: string;
}

export async function getRevised<Reply>(url: string, patience = 8000): Promise<Revised<Reply>> {
  let revision = "";
  const onHeaders = (headers: Headers) => {
    revision = headers.get("ETag") ?? "";
  };
  const reply = await call<Reply>("GET", url, { patience, onHeaders });
  return { reply, revision };
}

/** Returns the headers of a request that must fail unless the revision is current. */
export function basedOn(revision: string): Record<string, string> {
  return revision ? { "If-Match": revision } : {};
}

export function isOutdated(error: unknown): boolean {
  return failed(error, 412);
}

/** Reads a resource, and calls write, which must send its revision. It starts over if that is outdated. */
export async function update<Reply, Result = unknown>(
  url: string,
  write: (latest: Reply, revision: string) => Promise<Result>,
): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    const { reply, revision } = await getRevised<Reply>(url);
    try {
      return await write(reply, revision);
    } catch (error) {
      if (!isOutdated(error) || attempt === maxAttempts) throw error;
    }
  }
}

/** Replaces a revision of a resource, or removes it if json is null. */
export function store<Reply = unknown>(url: string, json: unknown, revision: string): Promise<Reply> {
  const headers = basedOn(revision);
  return json === null ? call("DELETE", url, { headers }) : call("PUT", url, { json, headers });
}
