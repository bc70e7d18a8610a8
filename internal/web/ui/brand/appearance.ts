// Admin > Branding: the color and the front page, which are stored together.
import { call } from "../api/call.ts";
import { getLives, privacy } from "../api/lives.ts";
import type { Reply, SettingOf } from "../api/types.ts";
import { getAll, getVideos, type List, type Owner } from "../api/videos.ts";
import { el, find } from "../dom.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { field, Mistake, onSubmit } from "../form.ts";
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

type Stored = Reply<"getAppearanceSiteSetting">;

function appearanceOf({ value }: Stored): Appearance {
  return value ?? { color: "", frontChannel: "", frontVideo: "" };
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
  const shared = new SharedForm<Stored, { color: string }>(form, {
    url: appearancePath,
    pick: (reply) => ({ color: appearanceOf(reply).color }),
    fill: (value) => {
      color.value = value.color;
      showChoice();
    },
    read: () => ({ color: color.value.trim() }),
    show: (reply) => showSavedColor(appearanceOf(reply).color),
    body: (value, latest) => ({ ...appearanceOf(latest), ...value }),
  });
  onSubmit(form, {
    send: async () => {
      const value = color.value.trim();
      if (!/^(#?([0-9a-f]{3}){1,2})?$/i.test(value)) throw new Mistake(color, "brand.color.wrong");
      await shared.save();
      await refreshBrand();
    },
    done: "form.saved",
    explain: explainFrontPage,
  });
  void shared.start();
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
  const pick = (reply: Stored) => {
    const { frontVideo, frontChannel } = appearanceOf(reply);
    return { front: frontVideo ? `w:${frontVideo}` : frontChannel && `c:${frontChannel}` };
  };
  const optionOf = (value: string) =>
    [...front.options].find((option) => option.value === value) ??
    front.appendChild(new Option(t("brand.front.current"), value));
  const shared = new SharedForm<Stored, { front: string }>(form, {
    url: appearancePath,
    pick,
    fill: (value) => {
      optionOf(value.front).selected = true;
    },
    read: () => ({ front: front.value }),
    show: (reply) => {
      const saved = pick(reply).front;
      hush(state);
      if (saved) state.textContent = optionOf(saved).text;
      else say(state, "brand.front.all");
    },
    body: (value, latest) => {
      const chosen = (kind: string) => (value.front.startsWith(kind) ? value.front.slice(kind.length) : "");
      return { ...appearanceOf(latest), frontChannel: chosen("c:"), frontVideo: chosen("w:") };
    },
  });
  onSubmit(form, { send: () => shared.save().then(refreshBrand), done: "form.saved", explain: explainFrontPage });
  void shared.start(async () => front.append(...(await frontPages())));
}
