// The recent parts of a stream. The player and the scheduler both download through it, so that the
// node sends each part once however far the two drift apart.
import type { Bytes } from "./wire.ts";

/** About 20 s: an overloaded player falls several segments behind before it skips ahead. */
const keptParts = 100;
/** In ms. After that, the player loads the part itself and can fail over to another node. */
const responseTimeout = 2500;
const bodyTimeout = 8000;

export interface Entry {
  readonly name: string;
  /** Set once the node has announced the part. */
  seq?: number;
  /** A peer may still deliver it. */
  expected?: boolean;
  download?: "started" | "ended";
  data?: Bytes;
  fromPeer?: boolean;
}

export class PartStore {
  /** The URL that names are relative to. Content steering may change it. */
  base = "";
  /** If set, it replaces HTTP for the parts that the node has announced. */
  fetch: ((seq: number) => Promise<Bytes | undefined>) | undefined;
  private readonly entries = new Map<string, Entry>();
  private readonly requests = new Set<AbortController>();

  /** @param downloaded is called when a download ends. If it failed, the entry has no data. */
  constructor(private readonly downloaded: (entry: Entry) => void) {}

  has(name: string): boolean {
    return this.entries.has(name);
  }

  /** Returns whether a part is stored or on its way. */
  isAvailable(name: string): boolean {
    const entry = this.entries.get(name);
    return !!entry && (!!entry.data || !!entry.expected || entry.download === "started");
  }

  entry(name: string): Entry {
    const entry = this.entries.get(name) ?? { name };
    this.entries.set(name, entry);
    const [oldest = ""] = this.entries.keys();
    if (this.entries.size > keptParts) this.entries.delete(oldest);
    return entry;
  }

  async download(entry: Entry): Promise<void> {
    if (entry.data || entry.download) return;
    entry.download = "started";
    const data = await (this.fetch && entry.seq !== undefined ? this.fetch(entry.seq) : this.get(entry.name));
    entry.download = "ended";
    entry.data ??= data;
    this.downloaded(entry);
  }

  private async get(name: string): Promise<Bytes | undefined> {
    const request = new AbortController();
    this.requests.add(request);
    const data = await get(new URL(name, this.base), request).catch(() => undefined);
    this.requests.delete(request);
    return data;
  }

  /** Frees the link for whatever the player loads next. */
  abortDownloads(): void {
    for (const request of this.requests) request.abort();
  }
}

async function get(url: URL, request: AbortController): Promise<Bytes | undefined> {
  let timer = setTimeout(() => request.abort(), responseTimeout);
  try {
    const response = await fetch(url, { signal: request.signal });
    clearTimeout(timer);
    timer = setTimeout(() => request.abort(), bodyTimeout);
    return response.ok ? new Uint8Array(await response.arrayBuffer()) : undefined;
  } finally {
    clearTimeout(timer);
  }
}
