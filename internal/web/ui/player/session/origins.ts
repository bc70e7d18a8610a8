// Where a page may take media from. Pure.
import type { Live } from "../../api/lives.ts";

/**
 * Says whether a page can play a video as it is now. Its Content-Security-Policy names the hosts that were known when it was
 * loaded, and another instance's live may begin at one more (object storage): then the page has to be loaded anew.
 */
export function reachable(now: Live, atFirst: Live, own: string): boolean {
  const origins = ({ url, classicUrl, vodUrl, fileUrl }: Live) => [url, classicUrl, vodUrl, fileUrl].map((u) => new URL(u ?? "", own).origin);
  return !now.host || origins(now).every((o) => o === own || origins(atFirst).includes(o));
}
