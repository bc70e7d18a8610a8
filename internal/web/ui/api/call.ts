// One way to ask the node: with patience, with the log-in renewed once when it has run out, and with a Failure that says
// what went wrong.
import { remembered } from "../i18n.ts";
import { takeResponse } from "../state.ts";
import { replaceGeneratedName } from "./names.ts";
import { sessionKey } from "./session-key.ts";

/** What the node refused, or that it did not answer (status 0). */
export class Failure extends Error {
  constructor(
    readonly status: number,
    /** What the node says about it, in English; "" if nothing. */
    readonly detail: string,
    /** A name for the reason, where the node gives one. */
    readonly code: string,
    /** Seconds after which another try makes sense; 0 if it was not said. */
    readonly retryAfter: number,
    /** The request's fields that the node rejected. */
    readonly fields: string[] = [],
    /** The method and the path, without the query. */
    readonly request = "",
  ) {
    super(detail || `status ${status}`);
  }
}

/** Says whether an error is the node's answer with a status. */
export function failed(error: unknown, status: number): boolean {
  return error instanceof Failure && error.status === status;
}

/** Drops a failure that is expected, that is shown elsewhere, or that concerns something optional: `.catch(ignoreFailure)`. */
export function ignoreFailure(): undefined {}

/** Is like ignoreFailure, but continues with a value. */
export function fallBackTo<T>(value: T): () => T {
  return () => value;
}

/** Has an event for each call that succeeds. Its type is what a Failure would have as its request. */
export const successes = new EventTarget();

export interface Asking {
  /** Sent as JSON. */
  json?: unknown;
  /** Sent as it is. */
  body?: Blob | FormData;
  headers?: Record<string, string>;
  /** How long to wait for the answer, in ms. */
  patience?: number;
  /** Sent even if the page is left meanwhile. */
  keepalive?: boolean;
  /** Do not try to renew the log-in: the call is about the log-in itself. */
  bare?: boolean;
  credentials?: RequestCredentials;
  /** Accepts the losses that the node has listed. Without it, the user is asked about those of a change. */
  confirm?: string;
  /** Receives the headers of a successful reply. */
  onHeaders?: (headers: Headers) => void;
}

const patience = 8000;
const renewal = "/api/v1/shoal/session/refresh";

let renewing: Promise<boolean> | undefined;
let renewable = remembered(sessionKey) !== null;

/** Somebody has logged in: from now on a log-in can be renewed. */
export function loggedIn(): void {
  renewable = true;
}

/** Calls the node and reads its answer; undefined where that has no content. Throws a Failure. */
export async function call<T>(method: string, path: string, asking: Asking = {}): Promise<T> {
  const request = `${method} ${path.split("?")[0]}`;
  const noAnswer = (): never => {
    throw new Failure(0, "", "", 0, [], request);
  };
  let answer = await send(method, path, asking).catch(noAnswer);
  if (answer.status === 401 && !asking.bare && renewable && (await renewed().catch(noAnswer))) answer = await send(method, path, asking).catch(noAnswer);
  const confirm = answer.status === 409 && (await import("../losses.ts").then((m) => m.askAboutLosses(answer)).catch(ignoreFailure));
  if (confirm) return call(method, path, { ...asking, confirm });
  if (!answer.ok) throw await failureOf(answer, request);
  asking.onHeaders?.(answer.headers);
  const text = answer.status === 204 ? "" : await answer.text().catch(noAnswer);
  try {
    const reply = (text === "" ? undefined : JSON.parse(text, replaceGeneratedName)) as T;
    successes.dispatchEvent(new Event(request));
    return reply;
  } catch {
    throw new Failure(answer.status, "The response is not valid JSON.", "", 0, [], request);
  }
}

async function send(method: string, path: string, { json, body, headers = {}, patience: limit = patience, keepalive = false, credentials = "same-origin", confirm = method === "DELETE" ? "ask" : "" }: Asking): Promise<Response> {
  if (confirm) headers = { ...headers, "Shoal-Confirm": confirm };
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(), limit);
  const init: RequestInit = { method, signal: stop.signal, cache: "no-store", headers, keepalive, credentials };
  if (json !== undefined) {
    init.body = JSON.stringify(json);
    init.headers = { ...headers, "Content-Type": "application/json" };
  } else if (body) {
    init.body = body;
    if (body instanceof Blob && body.type) init.headers = { ...headers, "Content-Type": body.type };
  }
  try {
    return await (takeResponse(path, !renewable) ?? fetch(path, init));
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Renews the log-in, once for all that wait for it. What it does not know is whether another tab has just done so: the
 * answer is therefore whether to ask again, not whether it worked.
 */
async function renewed(): Promise<boolean> {
  // The old tokens become invalid at once, so the new cookies must arrive even if the page is left.
  renewing ??= send("POST", renewal, { keepalive: true })
    .then((answer) => {
      if (answer.status === 401 || answer.status === 403) renewable = false;
      return true;
    })
    .finally(() => {
      renewing = undefined;
    });
  return renewing;
}

async function failureOf(answer: Response, request: string): Promise<Failure> {
  const body = (await answer.json().catch(ignoreFailure)) as { title?: string; detail?: string; code?: string; reason?: string; type?: string; "invalid-params"?: object } | undefined;
  const code = body?.reason ?? body?.code ?? body?.type?.split("/").at(-1) ?? "";
  // Error texts load on demand to keep pages small. Without them, the status selects the message.
  if (body?.code && answer.status !== 401) await import("../words/errors.ts").catch(ignoreFailure);
  return new Failure(answer.status, body?.detail || body?.title || "", code === "about:blank" ? "" : code, Number(answer.headers.get("Retry-After")) || 0, Object.keys(body?.["invalid-params"] ?? {}), request);
}

/** A path with its values escaped: path`/api/v1/videos/${uuid}`. */
export function path(parts: TemplateStringsArray, ...values: (string | number)[]): string {
  return parts.reduce((all, part, i) => all + encodeURIComponent(String(values[i - 1])) + part);
}

/** A query; what is undefined is left out. */
export function query(values: Record<string, string | number | boolean | undefined>): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(values)) if (value !== undefined) search.set(name, String(value));
  const text = search.toString();
  return text === "" ? "" : `?${text}`;
}
