// The watch page's one control for the audio language and the captions.
import { Failure, ignoreFailure, path } from "../api/call.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { language, t } from "../i18n.ts";
import { icon } from "../icons.ts";
import type { Player } from "../player/player.ts";
import type { Subtitles } from "../player/view/subtitles.ts";
import { setPressed } from "../pocket/toggle.ts";
import { isBetweenBroadcasts } from "../rooms/state.ts";
import "../words/watch.ts";
import type { LanguageChooser } from "./chooser.ts";
import { getRecordedLanguages, tokenOf } from "./recorded.ts";

const retryDelay = 5000; // ms

export function offerLanguageControl(player: Player, subtitles: Subtitles): void {
  const button = find("#language-button");
  const panel = find("#language-panel");
  let chooser: Promise<LanguageChooser> | undefined;
  let isListRequested = false;
  let hasRecorded = false;
  /** The name of the chosen interpretation, or "" for the original. */
  let audioName = "";

  function setOpen(open: boolean): void {
    panel.hidden = !open;
    button.setAttribute("aria-expanded", String(open));
    if (open) panel.focus();
  }

  function onAudioChosen(name: string): void {
    if (name === audioName) return;
    audioName = name;
    draw();
  }

  function loadChooser(): Promise<LanguageChooser> {
    chooser ??= import("./chooser.ts").then(
      (module) => new module.LanguageChooser(find("#languages"), find("#languages-status"), player, onAudioChosen),
    );
    return chooser;
  }

  async function offerRecorded(): Promise<void> {
    isListRequested = true;
    const load = () => getRecordedLanguages(player.id, tokenOf(player), player.servers.prefix);
    const languages = await load();
    if (languages.length === 0) return;
    (await loadChooser()).addRecorded(languages, load);
    hasRecorded = true;
    draw();
  }

  function retryList(error: unknown): void {
    reportOutage(error);
    const isRefused = error instanceof Failure && error.status >= 400 && error.status < 500;
    if (!isRefused) setTimeout(() => void offerRecorded().catch(retryList), retryDelay);
  }

  function draw(): void {
    const { live } = player;
    const hasAudio = player.replaying ? hasRecorded : !!live?.languages;
    const hasCaptions = subtitles.options.length > 1;
    if (hasAudio && !chooser) void loadChooser().catch(ignoreFailure);
    if (player.replaying && !isListRequested) void offerRecorded().catch(retryList);
    const over = !player.replaying && live?.state === "ended" && !live.scheduledAt && !isBetweenBroadcasts(live);
    button.hidden = over || (!hasAudio && !hasCaptions);
    if (button.hidden) setOpen(false);
    const chosen = [audioName, subtitles.chosen && t("watch.captionsOn")].filter(Boolean).join(" · ");
    const title = chosen || titleOf(hasAudio, hasCaptions);
    refill(button, [title, hasAudio], () => [icon(hasAudio ? "audio" : "captions"), el("span", {}, title)]);
    button.classList.toggle("chosen", chosen !== "");
    find("#languages").hidden = !hasAudio;
    find("#caption-options").hidden = !hasCaptions;
    find("#read-captions").hidden = !live?.captions;
    drawCaptions(subtitles);
  }

  find<HTMLAnchorElement>("#read-captions").href = path`/captions/${player.id}`;
  button.addEventListener("click", () => setOpen(!!panel.hidden));
  panel.addEventListener("keydown", (event) => {
    if (event.key !== "Escape") return;
    setOpen(false);
    button.focus();
  });
  player.onChange(draw);
  subtitles.onChoice = draw;
  document.addEventListener("shoal:language", draw);
}

function titleOf(hasAudio: boolean, hasCaptions: boolean): string {
  if (!hasAudio) return t("player.captions");
  return t(hasCaptions ? "watch.languageAndCaptions" : "watch.audioAndLanguage");
}

function drawCaptions(subtitles: Subtitles): void {
  const group = find("#caption-buttons");
  const { options } = subtitles;
  refill(group, [options.map(({ value }) => value), language()], () =>
    options.map(({ value, text }) => {
      const button = el("button", { type: "button", class: "button", value }, text);
      button.addEventListener("click", () => subtitles.choose(value));
      return button;
    }),
  );
  for (const button of group.querySelectorAll("button")) setPressed(button, button.value === subtitles.chosen);
}
