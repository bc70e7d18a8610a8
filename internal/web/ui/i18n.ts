// The words of the pages come from locales/*/*.json, one file per area; words/*.ts brings an area in, so that a page carries
// the words that it needs. What is on the page carries the key of its words (data-t, and data-t-label for a label that is
// heard or hovered), so that another language can be put on at any time.
import type { Key } from "./locales/keys.ts";

export type { Key };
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

/** Holds choices until the page is closed, where storage is forbidden, as in a sandboxed frame. */
const unsaved = new Map<string, string>();

export function remember(key: string, value: string): void {
  try {
    localStorage.setItem(key, value);
  } catch {
    unsaved.set(key, value);
  }
}

export function remembered(key: string): string | null {
  try {
    return localStorage.getItem(key);
  } catch {
    return unsaved.get(key) ?? null;
  }
}

export function forget(key: string): void {
  try {
    localStorage.removeItem(key);
  } catch {
    unsaved.delete(key);
  }
}
