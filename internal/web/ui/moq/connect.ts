// Opens a session over WebTransport, or over WebSocket if that fails or takes too long.
import Session from "@moq/qmux";
import type { Live } from "../api/lives.ts";
import { protocol } from "./subscriber.ts";

export type Endpoint = NonNullable<Live["moq"]>;

export interface Connection {
  session: WebTransport;
  way: "webtransport" | "websocket";
}

/** The WebSocket attempt starts after headStart, but is used only after patience more. In ms. */
const headStart = 300;
let patience = 500;

export const sleep = (ms: number) => new Promise<undefined>((resolve) => setTimeout(resolve, ms));

// @moq/qmux needs this method, which Safari has only since 17.4.
if (!("withResolvers" in Promise)) {
  Reflect.set(Promise, "withResolvers", () => {
    const resolvers = {};
    const promise = new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject }));
    return { promise, ...resolvers };
  });
}

/** The session stays open until signal is aborted. */
export async function connect(endpoint: Endpoint, signal: AbortSignal): Promise<Connection> {
  const sessions: WebTransport[] = [];
  const attempt = async (way: Connection["way"], open: () => WebTransport): Promise<Connection> => {
    signal.throwIfAborted();
    const session = open();
    sessions.push(session);
    session.closed.catch(() => undefined);
    await session.ready;
    return { session, way };
  };
  signal.addEventListener("abort", () => sessions.forEach(close));

  const quic = attempt("webtransport", () => openWebTransport(endpoint));
  const quicWithin = (ms: number) => Promise.race([quic.catch(() => undefined), sleep(ms)]);
  let connection = await quicWithin(headStart);
  if (!connection) {
    const first = Promise.any([quic, attempt("websocket", () => openWebSocket(endpoint))]);
    first.catch(() => undefined);
    connection = (await quicWithin(patience)) ?? (await first);
    if (connection.way === "websocket" && endpoint.webTransportUrl) patience = 0; // UDP is probably blocked
  }
  sessions.filter((s) => s !== connection.session).forEach(close);
  return connection;
}

function openWebTransport({ webTransportUrl, certificateHash }: Endpoint): WebTransport {
  if (!webTransportUrl || typeof WebTransport === "undefined") throw new Error("WebTransport is unavailable");
  const options: WebTransportOptions & { protocols: string[] } = { protocols: [protocol] };
  if (certificateHash) {
    const value = Uint8Array.from(certificateHash.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
    options.serverCertificateHashes = [{ algorithm: "sha-256", value }];
  }
  const url = sessionUrl(webTransportUrl);
  url.searchParams.set("protocol", protocol); // Firefox ignores options.protocols
  return new WebTransport(url, options);
}

function openWebSocket({ url }: Endpoint): WebTransport {
  // The default windows throttle distant viewers, and an idle timeout would make each of them send keep-alives.
  const config = { maxData: 8n << 20n, maxStreamDataUni: 4n << 20n, maxIdleTimeout: 0n };
  return new Session(sessionUrl(url), { protocols: [`qmux-01.${protocol}`], config });
}

function sessionUrl(path: string): URL {
  const url = new URL(path, location.href);
  url.searchParams.set("heartbeat", "1"); // this page reports its viewer itself
  url.searchParams.set("jitter", "1"); // and sizes its buffer by the catalog
  return url;
}

function close(session: WebTransport): void {
  try {
    session.close();
  } catch {
    // Some browsers throw if the session is still connecting.
  }
}
