// The question "Speech or music?", which decides whether the microphone is filtered.
import { choiceCards } from "../parts/choice-cards.ts";

const sounds = ["speech", "music"] as const;
export type Sound = (typeof sounds)[number];

/** Choosing an answer never starts a device. */
export class SoundChoice {
  readonly element = choiceCards(
    "browser",
    "browser.sound",
    sounds.map((value) => ({ value, title: `browser.sound.${value}`, hint: `browser.sound.${value}.hint` })),
  );

  /** Music is the default, because unfiltered speech is still usable and filtered music is not. */
  constructor(onChange?: (sound: Sound) => void) {
    this.value = "music";
    this.element.addEventListener("change", () => onChange?.(this.value));
  }

  get value(): Sound {
    return this.element.querySelector("[value=speech]:checked") ? "speech" : "music";
  }

  set value(sound: Sound) {
    for (const input of this.element.querySelectorAll("input")) input.checked = input.value === sound;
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
