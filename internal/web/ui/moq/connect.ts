// Opens a session over WebTransport or WebSocket.
import Session from "@moq/qmux";
import type { Live } from "../api/lives.ts";
import { type Early, sessionQuery, socketProtocol, takeSocket } from "../early.ts";
import { protocol, Subscriber } from "./subscriber.ts";

export type Way = "webtransport" | "websocket";
export type Endpoint = NonNullable<Live["moq"]>;

/** The query parameters that docs/design/push.md describes. */
type Flags = Partial<Record<"jitter" | "resume" | "advice" | "wait", boolean>>;

export interface Connection {
  subscriber: Subscriber;
  ended: Promise<unknown>;
  stop: AbortController;
}

export const sleep = (ms: number) => new Promise<undefined>((resolve) => setTimeout(resolve, ms));

// @moq/qmux needs this method, which Safari has only since 17.4.
if (!("withResolvers" in Promise)) {
  Reflect.set(Promise, "withResolvers", () => {
    const resolvers = {};
    const promise = new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject }));
    return { promise, ...resolvers };
  });
}

/** The session stays open until stop is aborted. */
export async function connect(way: Way, endpoint: Endpoint, flags: Flags, stop: AbortController): Promise<Connection> {
  const { signal } = stop;
  const early = takeSocket(way === "websocket" ? new URL(endpoint.url, location.href).href : undefined);
  const session = way === "websocket" ? openWebSocket(endpoint, flags, early) : openWebTransport(endpoint, flags);
  signal.addEventListener("abort", () => close(session));
  session.closed.catch(() => undefined);
  await session.ready;
  signal.throwIfAborted();
  const subscriber = new Subscriber(session, early?.preload);
  // compat: WebTransport.closed is also provided by @moq/qmux
  const ended = Promise.race([subscriber.run(), session.closed]).catch(() => undefined);
  return { subscriber, ended, stop };
}

function openWebTransport({ webTransportUrl, certificateHash }: Endpoint, flags: Flags): WebTransport {
  if (!webTransportUrl || typeof WebTransport === "undefined") throw new Error("WebTransport is unavailable");
  const options: WebTransportOptions & { protocols: string[] } = { protocols: [protocol] };
  if (certificateHash) {
    const value = Uint8Array.from(certificateHash.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
    options.serverCertificateHashes = [{ algorithm: "sha-256", value }];
  }
  const url = sessionUrl(webTransportUrl, flags);
  url.searchParams.set("protocol", protocol); // Firefox ignores options.protocols
  return new WebTransport(url, options);
}

function openWebSocket({ url }: Endpoint, flags: Flags, early: Early["push"]): WebTransport {
  // The default windows throttle distant viewers, and an idle timeout would make each of them send keep-alives.
  // The windows must be at least preloadCredit in relay/moq.
  const config = { maxData: 8n << 20n, maxStreamDataUni: 4n << 20n, maxIdleTimeout: 0n };
  // Given a URL, the library would use WebSocketStream. That crashes a tab of Chromium 156 if the connection drops
  // during a write.
  const socket = early?.socket ?? new WebSocket(sessionUrl(url, flags).href.replace(/^http/, "ws"), socketProtocol);
  const session = new Session(socket as ConstructorParameters<typeof Session>[0], { config });
  if (early) for (const message of early.messages) early.socket.onmessage?.(message);
  return session;
}

function sessionUrl(path: string, flags: Flags): URL {
  const url = new URL(path, location.href);
  url.search += (url.search && "&") + sessionQuery;
  for (const [name, on] of Object.entries(flags)) if (on) url.searchParams.set(name, "1");
  return url;
}

function close(session: WebTransport): void {
  try {
    session.close();
  } catch {
    // Some browsers throw if the session is still connecting.
  }
}
