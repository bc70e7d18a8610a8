// Selector picks the transport for a request, and avoids those that have recently failed.
import { reloadViewerPage, takeSocket } from "../../early.ts";
import type { Open, Request } from "../transports/transport.ts";
import { candidates } from "../transports/transports.ts";

/** A transport that failed is not tried again for this long. In s. */
const retryTransportAfter = 60;

const now = () => performance.now() / 1000;

/** A script that the page does not have yet never arrives if the page's node has failed silently. */
const loadTimeout = () => new Promise<undefined>((resolve) => setTimeout(resolve, 150));

export class Selector {
  private readonly failedAt = new Map<string, number>();
  private weakAt = -Infinity;

  /** Whether the connection has recently been too slow for the main rendition. */
  get weak(): boolean {
    return now() - this.weakAt < retryTransportAfter;
  }

  markWeak(): void {
    this.weakAt = now();
  }

  /** @param family a transport's name, or "udp" for all that prefer UDP */
  failed(family: string): void {
    this.failedAt.set(family, now());
  }

  /** Forgets the failures after a time in s. */
  forgetSince(time: number): void {
    for (const [family, at] of this.failedAt) if (at > time) this.failedAt.delete(family);
    if (this.weakAt > time) this.weakAt = -Infinity;
  }

  /**
   * Calls start with the first transport that supports a request, or with the next if start throws.
   * Returns the reason if there is none. Nothing is started once isCurrent returns false.
   */
  async select(
    request: Request,
    isCurrent: () => boolean,
    start: (open: Open, family: string) => void,
  ): Promise<"unsupported" | "unreachable" | undefined> {
    let failure: "unsupported" | "unreachable" = "unsupported";
    let lacksScript = false;
    for (const transport of candidates(request)) {
      const family = transport.udp ? "udp" : transport.name;
      if (now() - (this.failedAt.get(family) ?? -Infinity) < retryTransportAfter) continue;
      if (!transport.supports(request)) continue;
      try {
        const loading = transport.load(request).catch((e) => {
          lacksScript = true;
          throw e;
        });
        const optional = request.player.servers.failedOver && transport.name !== "hls";
        const open = await (optional ? Promise.race([loading, loadTimeout()]) : loading);
        if (!isCurrent()) return undefined;
        if (!open) continue;
        if (!transport.push) takeSocket();
        start(open, family);
        return undefined;
      } catch (e) {
        console.info("player:", transport.name, e);
        failure = "unreachable";
      }
    }
    if (lacksScript && isCurrent()) reloadViewerPage();
    return isCurrent() ? failure : undefined;
  }
}
