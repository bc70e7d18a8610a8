// Loads the code of transports. Scripts come only from the page's node, which may have failed.
import { getServers } from "../../api/servers.ts";
import { reloadViewerPage, takeSocket } from "../../early.ts";
import { probeTimeout, silenceTimeout } from "../recovery/servers.ts";
import { startAllowance } from "./link.ts";
import type { LoadFailure, Open, Request, Transport, TransportName } from "./transport.ts";
import { transports } from "./transports.ts";

/** After a failover, only hls.js is worth a longer wait than this. In ms. */
const optionalTimeout = 150;

/**
 * Calls start with the first of the named transports that supports a request, or with the next if
 * start throws. Returns the reason if there is none. Nothing is started once isCurrent returns false.
 */
export async function startFirst(
  names: TransportName[],
  request: Request,
  isCurrent: () => boolean,
  start: (open: Open, name: TransportName) => void,
): Promise<LoadFailure | undefined> {
  let failure: LoadFailure = "unsupported";
  for (const name of names) {
    const transport = transports.find((t) => t.name === name);
    if (!transport?.supports(request)) continue;
    let open: Open | undefined;
    try {
      open = await load(transport, request);
      if (!isCurrent()) return undefined;
      if (!open) continue;
      if (!transport.push) takeSocket();
      start(open, name);
      return undefined;
    } catch (e) {
      console.info("player:", name, e);
      if (failure !== "script") failure = open ? "unreachable" : "script";
    }
  }
  return failure;
}

/** An import cannot be canceled, and hangs for minutes if the page's node has failed silently. */
function load(transport: Transport, request: Request): Promise<Open | undefined> {
  const { servers } = request.player;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const abandoned = new Promise<undefined>((resolve, reject) => {
    if (servers.failedOver && transport.name !== "hls") {
      timer = setTimeout(() => resolve(undefined), optionalTimeout);
    } else if (servers.prefix) {
      timer = setTimeout(() => probePageNode().catch(reject), silenceTimeout);
    }
  });
  return Promise.race([transport.load(request), abandoned]).finally(() => clearTimeout(timer));
}

function probePageNode(): Promise<unknown> {
  return getServers(location.origin, AbortSignal.timeout(probeTimeout + startAllowance()), "same-origin");
}

/** Loads a viewer's page again, from another origin unless that is "". */
export function reloadPage(origin: string): void {
  if (!origin) reloadViewerPage();
  else if (document.body.matches(".watching, .embedded"))
    location.replace(origin + location.pathname + location.search);
}
