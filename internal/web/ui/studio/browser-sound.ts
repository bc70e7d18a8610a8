// The question "Speech or music?", which decides whether the microphone is filtered.
import { el } from "../dom.ts";
import { icon } from "../icons.ts";
import { text } from "./text.ts";

const sounds = ["speech", "music"] as const;
export type Sound = (typeof sounds)[number];

/** The answers are buttons instead of radio buttons, because they can start the camera. */
export class SoundChoice {
  readonly element = el("fieldset", { class: "sound-choice" }, text("legend", "browser.sound"));
  value: Sound | undefined;

  constructor(private readonly onChoice: (sound: Sound) => void) {
    for (const sound of sounds) {
      const button = el(
        "button",
        { type: "button", id: `browser-${sound}`, value: sound, "aria-pressed": "false" },
        icon(sound === "speech" ? "microphone" : "audio"),
        text("strong", `browser.sound.${sound}`),
        text("span", `browser.sound.${sound}.hint`, { class: "hint" }),
      );
      button.addEventListener("click", () => this.choose(sound));
      this.element.append(button);
    }
  }

  choose(sound: Sound): void {
    this.value = sound;
    for (const button of this.element.querySelectorAll("button"))
      button.setAttribute("aria-pressed", String(button.value === sound));
    this.onChoice(sound);
  }
}

// Storage does not cross from HTTP to HTTPS, and with a query any link could start the camera.
function setCookie(value: string, seconds: number): void {
  // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API needs HTTPS
  document.cookie = `shoal_sound=${value}; path=${location.pathname}; max-age=${seconds}; samesite=lax`;
}

/** Keeps the answer while this page reopens. */
export function keepSound(sound: Sound): void {
  setCookie(sound, 300);
}

/** Returns the kept answer, once. */
export function takeKeptSound(): Sound | undefined {
  const kept = sounds.find((sound) => document.cookie.split("; ").includes(`shoal_sound=${sound}`));
  if (kept) setCookie("", 0);
  return kept;
}
