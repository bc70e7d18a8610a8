// The order in which the recovery policy tries transports.
import { maxWebTransportRoundTrip } from "../../early.ts";
import { latencyMode } from "../pacing/margin.ts";
import type { Link } from "../transports/link.ts";
import type { TransportName } from "../transports/transport.ts";
import { avoids, type Facts, resourceOf, type State } from "./state.ts";

const shared: TransportName[] = ["cdn", "swarm", "mesh"];
/** Lowest latency first. */
const pushed: TransportName[] = ["webtransport", "whep", "websocket"];
const fetched: TransportName[] = ["listen", "hls", "native"];

/** On a link that needs a larger margin, WebTransport's gain does not matter. In s. */
const maxMargin = 0.1;

/** Returns the transports to try, best first. `?transport=NAME` skips those before NAME. */
export function transportOrder(state: State, facts: Facts, link: Link): TransportName[] {
  const isRequested = (name: TransportName) => name === facts.requested;
  const all = [...shared, ...(pushed.some(isRequested) ? pushed : pushOrder(state, facts, link)), ...fetched];
  return all
    .slice(Math.max(0, all.findIndex(isRequested)))
    .filter((name) => !avoids(state, resourceOf(name), facts.now))
    .filter((name) => name !== "whep" || !facts.uplink.wasSlow);
}

/** WebSocket is the default: it works on any link, costs the least CPU, and may be open already. */
function pushOrder(state: State, facts: Facts, link: Link): TransportName[] {
  const { live, uplink, now } = facts;
  const lowest = live?.latencyMode === latencyMode.lowest;
  const hasWebTransport = link.webTransport && !!live?.moq?.webTransportUrl;
  if (lowest && !hasWebTransport) return ["whep", "websocket"];
  if (avoids(state, "bandwidth", now)) return ["websocket"];
  // WebRTC cannot hold a long buffer.
  if (live?.latencyMode === latencyMode.smoothest || uplink.holdBack > 0) return ["websocket", "webtransport"];

  const clean = !link.congested && link.roundTrip <= maxWebTransportRoundTrip;
  const smallBuffer = lowest || link.margin <= maxMargin;
  const withCrowd = facts.phase === "waiting"; // all who have waited start at the same moment
  if (clean && smallBuffer && !withCrowd) return ["webtransport", "websocket", "whep"];
  return ["websocket", "webtransport", "whep"];
}
