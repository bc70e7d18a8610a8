// Asks the viewer to share while the server's line is filling, and offers it to a newcomer who must otherwise wait.
import { el } from "../dom.ts";
import { hush, say } from "../i18n.ts";
import type { Player } from "../player/player.ts";

/** @param answered moves the focus away from the buttons, which disappear */
export function sharingQuestion(player: Player, answered: () => void): HTMLElement {
  const title = el("p", { id: "share-question-title", class: "share-question-title" });
  const text = el("p", { id: "share-question-text" });
  const agree = el("button", { type: "button", id: "share-agree", "aria-describedby": "share-question-text" });
  const decline = el("button", { type: "button", id: "share-decline" });
  const buttons = el("div", { class: "share-question-buttons" }, agree, decline);
  // The question interrupts nothing, so it is announced and does not take the focus.
  const words = el("div", { role: "status" }, title, text);
  const root = el("div", { class: "share-question", role: "group", "aria-labelledby": "share-question-title" });
  root.append(words, buttons);
  say(decline, "player.ask.decline");

  const show = () => {
    const question = player.lineSharing.question();
    root.classList.toggle("quiet", !question);
    root.classList.toggle("blocking", question === "full");
    buttons.hidden = !question;
    decline.hidden = question === "full";
    if (!question) {
      hush(title);
      hush(text);
      return;
    }
    say(title, question === "full" ? "player.full" : "player.ask.filling");
    say(text, `player.ask.${question}.text`);
    say(agree, `player.ask.${question}.agree`);
  };
  const answer = (agreed: boolean) => {
    const isWaiting = player.phase === "full";
    player.lineSharing.answer(agreed);
    if (isWaiting) void player.play(); // the button promises it, and an embed starts paused
    answered();
  };
  agree.addEventListener("click", () => answer(true));
  decline.addEventListener("click", () => answer(false));
  player.onChange(show);
  show();
  return root;
}
