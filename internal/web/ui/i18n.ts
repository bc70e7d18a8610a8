// The words of the pages come from locales/*/*.json, one file per area; words/*.ts brings an area in, so that a page carries
// the words that it needs. What is on the page carries the key of its words (data-t, and data-t-label for a label that is
// heard or hovered), so that another language can be put on at any time.
import type about from "./locales/en/about.json";
import type admin from "./locales/en/admin.json";
import type backup from "./locales/en/backup.json";
import type afterwards from "./locales/en/afterwards.json";
import type alerts from "./locales/en/alerts.json";
import type automation from "./locales/en/automation.json";
import type overview from "./locales/en/overview.json";
import type phonetest from "./locales/en/phonetest.json";
import type presenter from "./locales/en/presenter.json";
import type problems from "./locales/en/problems.json";
import type demo from "./locales/en/demo.json";
import type tour from "./locales/en/tour.json";
import type board from "./locales/en/board.json";
import type browser from "./locales/en/browser.json";
import type calendar from "./locales/en/calendar.json";
import type capacity from "./locales/en/capacity.json";
import type capture from "./locales/en/capture.json";
import type cdn from "./locales/en/cdn.json";
import type channel from "./locales/en/channel.json";
import type countdown from "./locales/en/countdown.json";
import type event from "./locales/en/event.json";
import type crew from "./locales/en/crew.json";
import type delay from "./locales/en/delay.json";
import type edge from "./locales/en/edge.json";
import type errors from "./locales/en/errors.json";
import type face from "./locales/en/face.json";
import type federation from "./locales/en/federation.json";
import type mirrors from "./locales/en/mirrors.json";
import type comments from "./locales/en/comments.json";
import type floating from "./locales/en/floating.json";
import type form from "./locales/en/form.json";
import type hallwifi from "./locales/en/hallwifi.json";
import type home from "./locales/en/home.json";
import type join from "./locales/en/join.json";
import type ladder from "./locales/en/ladder.json";
import type interpreter from "./locales/en/interpreter.json";
import type languageTexts from "./locales/en/languages.json";
import type library from "./locales/en/library.json";
import type livecaptions from "./locales/en/livecaptions.json";
import type login from "./locales/en/login.json";
import type moderation from "./locales/en/moderation.json";
import type my from "./locales/en/my.json";
import type internet from "./locales/en/internet.json";
import type network from "./locales/en/network.json";
import type nodes from "./locales/en/nodes.json";
import type notifications from "./locales/en/notifications.json";
import type player from "./locales/en/player.json";
import type playlists from "./locales/en/playlists.json";
import type pluginadmin from "./locales/en/pluginadmin.json";
import type plugins from "./locales/en/plugins.json";
import type podcast from "./locales/en/podcast.json";
import type program from "./locales/en/program.json";
import type radio from "./locales/en/radio.json";
import type publishing from "./locales/en/publishing.json";
import type pull from "./locales/en/pull.json";
import type recovery from "./locales/en/recovery.json";
import type relay from "./locales/en/relay.json";
import type report from "./locales/en/report.json";
import type restream from "./locales/en/restream.json";
import type room from "./locales/en/room.json";
import type revoke from "./locales/en/revoke.json";
import type search from "./locales/en/search.json";
import type share from "./locales/en/share.json";
import type talkedit from "./locales/en/talkedit.json";
import type talks from "./locales/en/talks.json";
import type suspended from "./locales/en/suspended.json";
import type trim from "./locales/en/trim.json";
import type brand from "./locales/en/brand.json";
import type searchindex from "./locales/en/searchindex.json";
import type site from "./locales/en/site.json";
import type soundcard from "./locales/en/soundcard.json";
import type station from "./locales/en/station.json";
import type storage from "./locales/en/storage.json";
import type studio from "./locales/en/studio.json";
import type subscribe from "./locales/en/subscribe.json";
import type subscriptions from "./locales/en/subscriptions.json";
import type unattended from "./locales/en/unattended.json";
import type updates from "./locales/en/updates.json";
import type upload from "./locales/en/upload.json";
import type watch from "./locales/en/watch.json";

export type Key =
  | keyof typeof about
  | keyof typeof admin
  | keyof typeof backup
  | keyof typeof afterwards
  | keyof typeof alerts
  | keyof typeof automation
  | keyof typeof overview
  | keyof typeof phonetest
  | keyof typeof presenter
  | keyof typeof problems
  | keyof typeof demo
  | keyof typeof tour
  | keyof typeof board
  | keyof typeof browser
  | keyof typeof calendar
  | keyof typeof capacity
  | keyof typeof capture
  | keyof typeof cdn
  | keyof typeof hallwifi
  | keyof typeof soundcard
  | keyof typeof storage
  | keyof typeof channel
  | keyof typeof countdown
  | keyof typeof event
  | keyof typeof crew
  | keyof typeof delay
  | keyof typeof edge
  | keyof typeof errors
  | keyof typeof face
  | keyof typeof federation
  | keyof typeof comments
  | keyof typeof floating
  | keyof typeof form
  | keyof typeof home
  | keyof typeof join
  | keyof typeof ladder
  | keyof typeof interpreter
  | keyof typeof languageTexts
  | keyof typeof library
  | keyof typeof livecaptions
  | keyof typeof login
  | keyof typeof mirrors
  | keyof typeof moderation
  | keyof typeof my
  | keyof typeof internet
  | keyof typeof network
  | keyof typeof nodes
  | keyof typeof notifications
  | keyof typeof player
  | keyof typeof playlists
  | keyof typeof pluginadmin
  | keyof typeof plugins
  | keyof typeof podcast
  | keyof typeof program
  | keyof typeof radio
  | keyof typeof publishing
  | keyof typeof pull
  | keyof typeof recovery
  | keyof typeof relay
  | keyof typeof report
  | keyof typeof restream
  | keyof typeof room
  | keyof typeof revoke
  | keyof typeof search
  | keyof typeof share
  | keyof typeof talkedit
  | keyof typeof talks
  | keyof typeof suspended
  | keyof typeof trim
  | keyof typeof brand
  | keyof typeof searchindex
  | keyof typeof site
  | keyof typeof station
  | keyof typeof studio
  | keyof typeof subscribe
  | keyof typeof subscriptions
  | keyof typeof unattended
  | keyof typeof updates
  | keyof typeof upload
  | keyof typeof watch;
export type Args = Record<string, string>;

/** The start of keys that come in two: one for one thing, one for none or many. */
export type Counted = { [K in Key]: K extends `${infer Start}.one` ? Start : never }[Key];

type Texts = Partial<Record<Key, string>>;

export interface Language {
  name: string;
  /** Says, in the language itself, that it is machine-translated. */
  notice?: string;
  /** The scripts that hold this page's translations. */
  scripts: string[];
}

declare global {
  /** The loaded translations by language code, as the scripts of translations.mjs register them. */
  var shoalTranslations: Record<string, Texts> | undefined;
}

/** The available languages by code, once startLanguage has run. */
export const languages = new Map<string, Language>();

const english: Texts = {};

const storageKey = "shoal.language";
let current = "en";
let requested = current;

/** Registers the English texts of an area. */
export function addWords(en: Texts): void {
  Object.assign(english, en);
}

/** Starts in the language that the server chose, and switches if the user has chosen another before. */
export function startLanguage(): void {
  const listed = document.querySelector<HTMLMetaElement>('meta[name="languages"]')?.content ?? "{}";
  for (const [code, entry] of Object.entries<Language>(JSON.parse(listed))) languages.set(code, entry);
  current = document.documentElement.lang;
  const chosen = remembered(storageKey);
  if (chosen && chosen !== current) void chooseLanguage(chosen);
}

export function language(): string {
  return current;
}

/** Returns the locale for dates: the current language, in the browser's region if it names one. */
export function dateLocale(): string {
  const preferred = typeof navigator === "undefined" ? [] : (navigator.languages ?? []);
  return preferred.find((tag) => new RegExp(`^${current}-([A-Za-z]{2}|\\d{3})$`).test(tag)) ?? current;
}

/** Loads a language and switches to it. The page keeps its language if loading fails. */
export async function chooseLanguage(chosen: string): Promise<void> {
  const scripts = languages.get(chosen)?.scripts;
  if (!scripts) return;
  requested = chosen;
  remember(storageKey, chosen);
  const results = await Promise.allSettled(scripts.map((url) => import(url)));
  if (requested !== chosen || results.some((r) => r.status === "rejected")) return;
  current = chosen;
  translate();
  document.dispatchEvent(new Event("shoal:language"));
}

/** Returns a text in the current language, or in English if it has no translation. */
export function t(key: Key, args: Args = {}): string {
  const text = globalThis.shoalTranslations?.[current]?.[key] ?? english[key] ?? key;
  return text.replace(/\{(\w+)\}/g, (_, name: string) => args[name] ?? "");
}

/** Says whether there are words for a key that was put together. */
export function known(key: string): key is Key {
  return Object.hasOwn(english, key);
}

/** Returns the key of a loaded English text. */
export function keyOfEnglish(text: string): Key | undefined {
  return (Object.keys(english) as Key[]).find((key) => english[key] === text);
}

/** Writes words into an element, in place of what it holds. */
export function say(node: Element, key: Key, args?: Args): void {
  write(node, "t", key, args);
}

/** Writes how many there are of something: "1 viewer", "3 viewers". */
export function count(node: Element, start: Counted, n: number): void {
  say(node, plural(start, n), { n: number(n) });
}

/** The key for so many of something. */
export function plural(start: Counted, n: number): Key {
  const one = new Intl.PluralRules(current).select(n) === "one";
  return `${start}.${one ? "one" : "other"}`;
}

/** Labels an element for those who hear it, and for the pointer that rests on it. */
export function label(node: Element, key: Key, args?: Args): void {
  write(node, "tLabel", key, args);
}

/** Takes the words out of an element. */
export function hush(node: Element): void {
  const { dataset } = node as HTMLElement;
  delete dataset["t"];
  delete dataset["tArgs"];
  node.textContent = "";
}

function write(node: Element, what: "t" | "tLabel", key: Key, args: Args | undefined): void {
  const { dataset } = node as HTMLElement;
  const json = args ? JSON.stringify(args) : undefined;
  if (dataset[what] === key && dataset[`${what}Args`] === json) return; // a live region would say it again
  dataset[what] = key;
  if (json) dataset[`${what}Args`] = json;
  else delete dataset[`${what}Args`];
  put(node as HTMLElement, what);
}

function put(node: HTMLElement, what: "t" | "tLabel"): void {
  const key = node.dataset[what] as Key;
  const args = node.dataset[`${what}Args`];
  const words = t(key, args ? (JSON.parse(args) as Args) : undefined);
  if (what === "t") {
    node.textContent = words;
    return;
  }
  node.setAttribute("aria-label", words);
  if (node instanceof HTMLButtonElement) node.title = words;
}

function translate(): void {
  document.documentElement.lang = current;
  for (const node of document.querySelectorAll<HTMLElement>("[data-t]")) put(node, "t");
  for (const node of document.querySelectorAll<HTMLElement>("[data-t-label]")) put(node, "tLabel");
}

/** A number as people of the language write it. */
export function number(n: number, digits = 0): string {
  return new Intl.NumberFormat(current, { minimumFractionDigits: digits, maximumFractionDigits: digits }).format(n);
}

/** The time of day, with the date unless that is near: a live may well begin before midnight. */
export function time(date: Date): string {
  const near = Math.abs(Date.now() - date.getTime()) < 12 * 3600_000;
  return new Intl.DateTimeFormat(dateLocale(), near ? { timeStyle: "short" } : { dateStyle: "medium", timeStyle: "short" }).format(date);
}

/** The time of day to the second. */
export function clock(date: Date): string {
  return new Intl.DateTimeFormat(dateLocale(), { timeStyle: "medium" }).format(date);
}

/** The day. */
export function day(date: Date): string {
  return new Intl.DateTimeFormat(dateLocale(), { dateStyle: "medium" }).format(date);
}

/** A size in the decimal units that disks are sold by. */
export function bytes(n: number): string {
  const units = ["byte", "kilobyte", "megabyte", "gigabyte", "terabyte"];
  let unit = 0;
  while (n >= 999.5 && unit < units.length - 1) {
    n /= 1000;
    unit++;
  }
  const digits = unit > 1 && n < 99.5 ? 1 : 0;
  return new Intl.NumberFormat(current, { style: "unit", unit: units[unit], unitDisplay: unit === 0 ? "long" : "short", maximumFractionDigits: digits, minimumFractionDigits: digits }).format(n);
}

/** A bit rate. */
export function bitRate(n: number): string {
  if (n >= 999_500) return `${number(n / 1e6, n >= 9.95e6 ? 0 : 1)} Mbit/s`;
  return `${number(n / 1e3)} kbit/s`;
}

/** Formats a frame rate. */
export function fps(n: number, digits = 0): string {
  return t("unit.fps", { n: number(n, digits) });
}

/** A span of time in its two largest units: "1 hr 2 min", "45 sec". */
export function span(seconds: number): string {
  const s = Math.max(0, Math.round(seconds));
  const parts = [Math.floor(s / 86_400), Math.floor(s / 3600) % 24, Math.floor(s / 60) % 60, s % 60];
  const units = ["day", "hour", "minute", "second"];
  const first = Math.max(0, parts.findIndex((n) => n > 0));
  const from = s === 0 ? 3 : first;
  return parts
    .map((n, i) => ({ n, i }))
    .filter(({ n, i }) => i === from || (i === from + 1 && n > 0))
    .map(({ n, i }) => new Intl.NumberFormat(current, { style: "unit", unit: units[i], unitDisplay: "short" }).format(n))
    .join(" ");
}

/** A share in percent. */
export function percent(n: number): string {
  return new Intl.NumberFormat(current, { style: "percent", maximumFractionDigits: n < 10 ? 1 : 0 }).format(n / 100);
}

/** Storage may be forbidden, as in a frame of another site: then nothing is remembered. */
export function remember(key: string, value: string): void {
  try {
    localStorage.setItem(key, value);
  } catch {
    // The choice holds until the page is closed.
  }
}

export function remembered(key: string): string | null {
  try {
    return localStorage.getItem(key);
  } catch {
    return null;
  }
}

export function forget(key: string): void {
  try {
    localStorage.removeItem(key);
  } catch {
    // Nothing was remembered.
  }
}
