// A volunteer's connection to a hall check. internal/admin/hallcheck/phone.go has the protocol.
import { call, Failure } from "../api/call.ts";
import type { Check, Spot } from "./api.ts";

export type PhoneStatus = Spot & Pick<Check, "phase">;
/** The reasons to stop reconnecting. */
export type Outcome = "done" | "ended" | "full" | "outside";
/** With "blocked", the server answers requests, but the socket does not open. */
export type Obstacle = "late" | "lost" | "blocked" | "unreachable";

export interface Listener {
  onStatus?(status: PhoneStatus): void;
  /** Called before each new attempt. */
  onObstacle?(obstacle: Obstacle): void;
}

const refusalsByCloseCode: Record<number, Outcome> = { 4000: "ended", 4001: "full", 4003: "outside" };
const refusalsByStatus: Record<number, Outcome> = { 403: "outside", 410: "ended" };
const closeMeasuring = 4002;

// In ms.
const reportInterval = 20;
const idleReportInterval = 1000;
const reconnectDelay = 2000;
/** In Safari, a socket to a local address may neither open nor fail. */
const connectTimeout = 4000;
/** A timer that is this late means that the phone is overloaded. */
const busyDelay = 100;

/** Reports the received bytes until the returned function is called. */
function acknowledge(socket: WebSocket): () => void {
  let received = 0;
  let busy = 0;
  let tickedAt = performance.now();
  let reported = { received, at: tickedAt };
  socket.addEventListener("message", ({ data }) => {
    if (data instanceof ArrayBuffer) received += data.byteLength;
  });
  const timer = setInterval(() => {
    const now = performance.now();
    if (now - tickedAt > busyDelay) busy += Math.round(now - tickedAt);
    tickedAt = now;
    const isDue = received > reported.received || now - reported.at > idleReportInterval;
    if (!isDue || socket.readyState !== WebSocket.OPEN) return;
    socket.send(JSON.stringify({ received, busy }));
    reported = { received, at: now };
  }, reportInterval);
  return () => clearInterval(timer);
}

/** Opens one socket, and returns why it ended. */
async function attempt(params: URLSearchParams, listener: Listener): Promise<Outcome | "late" | "lost" | "unanswered"> {
  const socket = new WebSocket(`${location.origin.replace("http", "ws")}/phone-test/socket?${params}`);
  socket.binaryType = "arraybuffer";
  const stopAcknowledging = acknowledge(socket);
  let status: PhoneStatus | undefined;
  const code = await new Promise<number>((resolve) => {
    const timeout = setTimeout(resolve, connectTimeout, 0);
    socket.addEventListener("close", (event) => resolve(event.code));
    socket.addEventListener("message", ({ data }) => {
      if (typeof data !== "string") return;
      clearTimeout(timeout);
      status = JSON.parse(data) as PhoneStatus;
      listener.onStatus?.(status);
    });
  });
  stopAcknowledging();
  socket.close();
  if (status?.phase === "done") return "done";
  if (code === closeMeasuring) return "late";
  return refusalsByCloseCode[code] ?? (status ? "lost" : "unanswered");
}

/** Tells the organizer by an ordinary request that the socket does not open. */
async function reportUnconnected(params: URLSearchParams): Promise<Outcome | Obstacle> {
  try {
    await call("POST", `/phone-test/unconnected?${params}`, { bare: true });
    return "blocked";
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return refusalsByStatus[error.status] ?? "unreachable";
  }
}

function isOutcome(state: Outcome | Obstacle): state is Outcome {
  return ["done", "ended", "full", "outside"].includes(state);
}

/** Takes part in a check, and reconnects until it ends. */
export async function takePart(key: string, spot: string, listener: Listener = {}): Promise<Outcome> {
  const params = new URLSearchParams({ key, spot });
  let wasUnanswered = false;
  for (;;) {
    const end = await attempt(params, listener);
    let state: Outcome | Obstacle = "lost";
    if (end !== "unanswered") state = end;
    else if (wasUnanswered) state = await reportUnconnected(params);
    if (isOutcome(state)) return state;
    wasUnanswered = end === "unanswered";
    listener.onObstacle?.(state);
    await new Promise((resolve) => setTimeout(resolve, reconnectDelay));
  }
}
