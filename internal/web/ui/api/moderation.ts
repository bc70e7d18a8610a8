// What is reported, blocked and asked for, and what moderators did about it.
import { call, path, query } from "./call.ts";
import { getAll, type Labelled, type List, type Range } from "./videos.ts";

/** PeerTube's numbers of how far a report or a wish to register has come. */
export const standing = { pending: 1, rejected: 2, accepted: 3 } as const;
export type Standing = (typeof standing)[keyof typeof standing];

/** PeerTube's categories of reports. */
export const reasons = ["violentOrRepulsive", "hatefulOrAbusive", "spamOrMisleading", "privacy", "rights", "serverRules", "thumbnails", "captions"] as const;
export type Reason = (typeof reasons)[number];

export interface Who {
  id: number;
  name: string;
  host: string;
  displayName: string;
}

export interface Report {
  id: number;
  reason: string;
  predefinedReasons: Reason[];
  reporterAccount?: Who;
  flaggedAccount: Who | null;
  state: Labelled<Standing>;
  /** For moderators. */
  moderationComment?: string | null;
  video: { uuid: string; name: string; deleted: boolean; startAt: number | null; countReports: number; thumbnailPath?: string } | null;
  comment: { id: number; text: string; deleted: boolean; video: { uuid: string } } | null;
  createdAt: string;
  countReportsForReporter?: number;
  countReportsForReportee?: number;
  shoal: { kind: "video" | "comment" | "account"; title: string; account: string; url: string; passed: string | null };
}

const abuses = "/api/v1/abuses";

export function getReports(filter: Range & { id?: number; state?: Standing; search?: string }): Promise<List<Report>> {
  return call("GET", abuses + query({ ...filter }));
}

/** What one has reported. */
export function getMyReports(filter: Range & { id?: number }): Promise<List<Report>> {
  return call("GET", `/api/v1/users/me/abuses${query({ ...filter })}`);
}

export interface NewReport {
  reason: string;
  predefinedReasons: Reason[];
  video?: { id: number; startAt?: number };
}

export function sendReport(report: NewReport): Promise<void> {
  return call("POST", abuses, { json: report });
}

export function judgeReport(id: number, change: { state?: Standing; moderationComment?: string }): Promise<void> {
  return call("PUT", `${abuses}/${id}`, { json: change });
}

/** Tells the instance of what was reported. */
export function passReport(id: number): Promise<void> {
  return call("POST", path`/api/v1/shoal/abuses/${id}/pass`);
}

export interface Message {
  id: number;
  message: string;
  byModerator: boolean;
  account: Who | null;
  createdAt: string;
}

export function getMessages(report: number): Promise<List<Message>> {
  return call("GET", `${abuses}/${report}/messages`);
}

export function sendMessage(report: number, message: string): Promise<void> {
  return call("POST", `${abuses}/${report}/messages`, { json: { message } });
}

/** Removes all that an account has left, and blocks it. */
export function purge(account: string): Promise<{ videos: number; comments: number }> {
  return call("POST", path`/api/v1/shoal/purge/${account}`, { json: { block: true }, confirm: "ask", patience: 60_000 });
}

/** Whose blocks they are: those of the instance, or one's own mutes. */
export type Whose = "server" | "users/me";

export interface Block {
  createdAt: string;
  byAccount: Who | null;
  shoal: { name: string; reason: string };
}

export function getBlocks(whose: Whose, what: "accounts" | "servers"): Promise<Block[]> {
  return getAll((range) => call("GET", `/api/v1/${whose}/blocklist/${what}${query({ ...range })}`));
}

/** @param name name@host for an account, host for an instance */
export function block(whose: Whose, name: string, reason = ""): Promise<void> {
  const account = name.includes("@") || !name.includes(".");
  const json = { ...(account ? { accountName: name } : { host: name }), reason };
  return call("POST", `/api/v1/${whose}/blocklist/${account ? "accounts" : "servers"}`, { json, patience: 60_000 });
}

export function unblock(whose: Whose, what: "accounts" | "servers", name: string): Promise<void> {
  return call("DELETE", `/api/v1/${whose}/blocklist/${what}${path`/${name}`}`, { patience: 60_000 });
}

export interface Waiting {
  host: string;
  createdAt: string;
}

const own = "/api/v1/shoal/moderation";

export function getWaiting(): Promise<List<Waiting>> {
  return call("GET", `${own}/hosts`);
}

export function admit(host: string, yes: boolean): Promise<void> {
  return call("POST", own + path`/hosts/${host}/${yes ? "accept" : "reject"}`);
}

export interface Rules {
  registration: "closed" | "approval" | "open";
  mostUsers: number;
  /** Videos of instances that are new wait for a moderator. */
  newHosts: boolean;
}

export const rulesUrl = `${own}/rules`;

export interface Deed {
  id: number;
  at: string;
  who: string;
  deed: string;
  about: string;
  text: string;
}

export function getDeeds(filter: Range & { search?: string }): Promise<List<Deed>> {
  return call("GET", `${own}/log${query({ ...filter })}`);
}

export interface Registration {
  id: number;
  state: Labelled<Standing>;
  username: string;
  accountDisplayName: string;
  email: string;
  registrationReason: string;
  moderationResponse: string | null;
  createdAt: string;
}

const registrations = "/api/v1/users/registrations";

export function getRegistrations(filter: Range): Promise<List<Registration>> {
  return call("GET", registrations + query({ ...filter }));
}

export function decide(id: number, yes: boolean): Promise<void> {
  return call("POST", `${registrations}/${id}/${yes ? "accept" : "reject"}`, { json: {} });
}

/** How one gets an account here; undefined if nobody does now. */
export async function getSignup(): Promise<{ ask: boolean } | undefined> {
  const { signup } = await call<{ signup: { allowed: boolean; requiresApproval: boolean } }>("GET", "/api/v1/config");
  return signup.allowed ? { ask: signup.requiresApproval } : undefined;
}

export interface Newcomer {
  username: string;
  password: string;
  email?: string;
  registrationReason?: string;
}

export function register(who: Newcomer, ask: boolean): Promise<void> {
  return call("POST", ask ? `${registrations}/request` : "/api/v1/users/register", { json: who, bare: true });
}
