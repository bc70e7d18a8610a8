// Who is logged in. The log-in itself is in cookies that scripts cannot read; what is remembered here is only that there is
// one, and what to call whom, so that the header need not wait and a page that nobody logged in to asks nothing.
import { forget, remember, remembered } from "../i18n.ts";
import { call, failed, loggedIn } from "./call.ts";
import type { Actor, Named } from "./lives.ts";
import { sessionKey } from "./session-key.ts";
import type { Reply } from "./types.ts";

/** PeerTube's numbers. */
export const role = { admin: 0, moderator: 1, user: 2 } as const;
export type Role = (typeof role)[keyof typeof role];

export interface MyChannel extends Named {
  id: number;
  description?: string | null;
  /** The path of the picture above its page. */
  banner?: string;
}

export interface Me {
  id: number;
  username: string;
  role: Role;
  /** The password was set by somebody else. */
  mustChange: boolean;
  account: Named & { description?: string | null };
  channels: MyChannel[];
  crews?: Reply<"getSession">["crews"];
  crewAccount?: boolean;
  sections?: Reply<"getSession">["sections"];
  /** Bytes, -1 for no limit. */
  quota: number;
  used: number;
  /** The system clock, for admins of an appliance that has no time server. */
  unsynchronizedTime?: string;
  /** Set for admins if the node runs the appliance image. */
  appliance?: boolean;
  /** Set while the node is cut off from its cluster. */
  noQuorum?: boolean;
  updateCheck?: boolean;
  reviewPending?: boolean;
  queuesChanges?: boolean;
  /** Absent if the user has no radio station. */
  stations?: { uuid: string; name: string }[];
}

/** What is remembered. */
export interface Known {
  name: string;
  role: Role;
  /** The name in addresses, and the path of the picture. */
  account?: string;
  avatar?: string | undefined;
  station?: boolean | undefined;
}

const url = "/api/v1/shoal/session";

export function knownSession(): Known | undefined {
  try {
    const known = JSON.parse(remembered(sessionKey) ?? "null") as Known | null;
    return known && typeof known.name === "string" ? known : undefined;
  } catch {
    return undefined;
  }
}

function know(me: Me): Me {
  loggedIn();
  const { name, displayName, avatar } = me.account;
  remember(sessionKey, JSON.stringify({ name: displayName || me.username, role: me.role, account: name, avatar, station: me.stations && true } satisfies Known));
  document.dispatchEvent(new Event("shoal:session"));
  return me;
}

function unknow(): void {
  forget(sessionKey);
  document.dispatchEvent(new Event("shoal:session"));
}

/** Who is logged in; undefined if nobody is. */
export async function getMe(): Promise<Me | undefined> {
  try {
    return know(await call<Me>("GET", url));
  } catch (e) {
    if (!failed(e, 401)) throw e;
    unknow();
    return undefined;
  }
}

export async function logIn(username: string, password: string): Promise<Me> {
  return know(await call<Me>("POST", url, { json: { username, password }, bare: true }));
}

export async function logOut(): Promise<void> {
  try {
    await call("DELETE", url, { bare: true });
  } catch (e) {
    if (!failed(e, 401)) throw e;
  }
  unknow();
}

export function changePassword(current: string, next: string): Promise<void> {
  return call("PUT", "/api/v1/shoal/password", { json: { current, new: next } });
}

export interface SetUp {
  instanceName: string;
  short: string;
  channel: Actor;
  password?: string;
  replays: boolean;
  events: boolean;
}

export function setUp(setup: SetUp): Promise<void> {
  return call("PUT", "/api/v1/shoal/setup", { json: setup });
}

/** Where to log in, to come back to this page afterwards. */
export function logInUrl(from: Location = location): string {
  return `/login?next=${encodeURIComponent(from.pathname + from.search + from.hash)}`;
}
