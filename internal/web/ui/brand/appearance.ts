// Admin > Branding: the color and the front page, which are stored together.
import { call } from "../api/call.ts";
import { getLives, privacy } from "../api/lives.ts";
import type { SettingOf } from "../api/types.ts";
import { getAll, getVideos, type List, type Owner } from "../api/videos.ts";
import { el, find } from "../dom.ts";
import { field, Mistake, onSubmit, showFilled } from "../form.ts";
import { hush, label, say, t } from "../i18n.ts";
import { panelState } from "../parts/panel.ts";
import { refreshBrand } from "./preview.ts";

type Appearance = SettingOf<"getAppearanceSiteSetting">;

const appearancePath = "/api/v1/shoal/settings/appearance";
const defaultColor = "#00675f";
const palette = [
  ["teal", ""],
  ["blue", "#1d4fb8"],
  ["purple", "#6234b0"],
  ["red", "#a81d45"],
  ["orange", "#b8480b"],
  ["green", "#2f6f22"],
] as const;

async function getAppearance(): Promise<Appearance> {
  const { value } = await call<{ value: Appearance | null }>("GET", appearancePath);
  return value ?? { color: "", frontChannel: "", frontVideo: "" };
}

async function saveAppearance(change: Partial<Appearance>): Promise<void> {
  const saved = await getAppearance();
  await call("PUT", appearancePath, { json: { ...saved, ...change } });
  await refreshBrand();
}

function explainFrontPage({ fields }: { fields: string[] }): { key: "brand.front.wrong" } | undefined {
  return fields.some((name) => name.startsWith("front")) ? { key: "brand.front.wrong" } : undefined;
}

function showSavedColor(color: string): void {
  const state = panelState("#color");
  const name = palette.find(([, value]) => value === color)?.[0];
  hush(state);
  if (name) say(state, `brand.color.${name}`);
  else state.textContent = color;
}

export function startColor(): void {
  const form = find<HTMLFormElement>("#color-form");
  const color = field(form, "color");
  const picker = field(form, "picker");
  const swatches = palette.map(([name, value]) => {
    const swatch = el("button", { type: "button", value });
    swatch.style.background = value || defaultColor;
    label(swatch, `brand.color.${name}`);
    swatch.addEventListener("click", () => choose(value));
    return swatch;
  });
  function showChoice(): void {
    const hex = /^#?([0-9a-f]{6})$/i.exec(color.value.trim())?.[1];
    if (hex || color.value === "") picker.value = hex ? `#${hex}` : defaultColor;
    for (const swatch of swatches) swatch.setAttribute("aria-pressed", String(swatch.value === color.value));
  }
  function choose(value: string): void {
    color.value = value;
    color.dispatchEvent(new Event("input", { bubbles: true }));
  }
  find(".swatches", form).append(...swatches);
  picker.addEventListener("input", () => choose(picker.value));
  color.addEventListener("input", showChoice);
  onSubmit(form, {
    send: async () => {
      const value = color.value.trim();
      if (!/^(#?([0-9a-f]{3}){1,2})?$/i.test(value)) throw new Mistake(color, "brand.color.wrong");
      await saveAppearance({ color: value });
      showSavedColor(value);
    },
    done: "form.saved",
    explain: explainFrontPage,
  });
  void showFilled(form, async () => {
    color.value = (await getAppearance()).color;
    showChoice();
    showSavedColor(color.value);
  });
}

/** The values are "c:HANDLE" for a channel and "w:UUID" for a stream or video. */
async function frontPages(): Promise<HTMLElement[]> {
  const [channels, lives, videos] = await Promise.all([
    getAll((range) =>
      call<List<Owner & { isLocal?: boolean }>>(
        "GET",
        `/api/v1/video-channels?start=${range.start}&count=${range.count}`,
      ),
    ),
    getLives(),
    getVideos({ start: 0, count: 50, isLocal: true, isLive: false, sort: "-publishedAt" }),
  ]);
  const groups = {
    "brand.front.streams": lives
      .filter((l) => l.privacy === privacy.public && !l.host)
      .map((l) => new Option(l.name, `w:${l.uuid}`)),
    "brand.front.channels": channels
      .filter((c) => c.isLocal !== false)
      .map((c) => new Option(c.displayName, `c:${c.name}`)),
    "brand.front.videos": videos.data
      .filter((v) => v.privacy.id === privacy.public)
      .map((v) => new Option(v.name, `w:${v.uuid}`)),
  };
  return (Object.keys(groups) as (keyof typeof groups)[])
    .filter((key) => groups[key].length > 0)
    .map((key) => el("optgroup", { label: t(key) }, ...groups[key]));
}

export function startFrontPage(): void {
  const form = find<HTMLFormElement>("#front-form");
  const front = field<HTMLSelectElement>(form, "front");
  const state = panelState("#front");
  function showState(): void {
    hush(state);
    if (front.value) state.textContent = front.selectedOptions[0]?.text ?? "";
    else say(state, "brand.front.all");
  }
  onSubmit(form, {
    send: async () => {
      const chosen = (kind: string) => (front.value.startsWith(kind) ? front.value.slice(kind.length) : "");
      await saveAppearance({ frontChannel: chosen("c:"), frontVideo: chosen("w:") });
      showState();
    },
    done: "form.saved",
    explain: explainFrontPage,
  });
  void showFilled(form, async () => {
    const [{ frontVideo, frontChannel }, groups] = await Promise.all([getAppearance(), frontPages()]);
    front.append(...groups);
    const current = frontVideo ? `w:${frontVideo}` : frontChannel && `c:${frontChannel}`;
    const isListed = [...front.options].some(({ value }) => value === current);
    if (!isListed) front.append(new Option(t("brand.front.current"), current));
    front.value = current;
    showState();
  });
}
